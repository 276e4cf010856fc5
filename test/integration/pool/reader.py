"""reader.py psycopg|asyncpg URL COLUMNS: reads a row with a prepared statement, and ends once that has had as many columns ten times in a row."""
import asyncio
import sys
import time

import asyncpg
import psycopg

NAME, URL, COLUMNS = sys.argv[1:]


async def columns_with_asyncpg():
    """As an application that was restarted."""
    connection = await asyncpg.connect(URL)
    try:
        return len(await connection.fetchrow("SELECT * FROM orders WHERE id = $1", 1))
    finally:
        await connection.close()


def main():
    kept = psycopg.connect(URL, autocommit=True, prepare_threshold=0)
    good = 0
    while good < 10:
        time.sleep(0.05)
        try:
            columns = asyncio.run(columns_with_asyncpg()) if NAME == "asyncpg" else len(kept.execute("SELECT * FROM orders").fetchone())
        except (asyncpg.PostgresError, psycopg.errors.FeatureNotSupported) as error:
            columns = type(error).__name__
        good = good + 1 if columns == int(COLUMNS) else 0
        print(columns, flush=True)


main()
