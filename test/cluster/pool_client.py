"""A client as applications have them: an ordinary pool at its defaults, that writes through the Service and knows nothing of primaries.

    pool_client.py KIND FIRST TABLE HOST USER PASSWORD [DATABASE]     KIND: redis-py, sqlalchemy, psycopg-pool

Told on standard output: `try ID` before each write, `ack ID SENT ACKED ADDRESS TERM` after it was acknowledged (ns of CLOCK_BOOTTIME, the
server's own address), `bad REASON` when it was not. Ends with its standard input. Set are only time limits, without which a client waits for
TCP's own quarter of an hour.
"""
import sys
import threading
import time
from collections.abc import Callable

# Those of docs/POSTGRES.md. tcp_user_timeout alone does not end the wait for an answer whose request the dead node had acknowledged.
TIME_LIMITS = {"connect_timeout": 2, "tcp_user_timeout": 3000, "keepalives_idle": 1, "keepalives_interval": 1}
INSERT = ("INSERT INTO {} (id, source, timeline) VALUES ({}, 'pool', "
          "(SELECT ('x' || substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8))::bit(32)::int)) "
          "RETURNING timeline, host(inet_server_addr())")
PAUSE = 0.02


def clock() -> int:
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


def redis_py(table: str, host: str, user: str, password: str, _database: str) -> Callable[[int], tuple]:
    import redis

    client = redis.Redis(host, username=user, password=password, decode_responses=True, socket_timeout=3, socket_connect_timeout=2)

    def write(ident: int) -> tuple:
        with client.pipeline(transaction=False) as pipe:
            done = pipe.set(f"{table}:{ident}", "pool").info("replication").execute_command("CLIENT", "INFO").execute()
        laddr = dict(w.split("=", 1) for w in str(done[2]).split() if "=" in w)["laddr"] if isinstance(done[2], str) else done[2]["laddr"]
        return done[1]["master_replid"], laddr.rpartition(":")[0]
    return write


def sqlalchemy(table: str, host: str, user: str, password: str, database: str) -> Callable[[int], tuple]:
    import sqlalchemy as sa

    url = sa.URL.create("postgresql+psycopg", user, password, host, 5432, database)
    engine = sa.create_engine(url, connect_args=TIME_LIMITS)

    def write(ident: int) -> tuple:
        with engine.begin() as connection:
            return tuple(connection.execute(sa.text(INSERT.format(table, ident).replace("::", r"\:\:"))).one())
    return write


def psycopg_pool(table: str, host: str, user: str, password: str, database: str) -> Callable[[int], tuple]:
    import psycopg_pool as pools

    words = f"host={host} user={user} password={password} dbname={database}"
    pool = pools.ConnectionPool(words, kwargs=TIME_LIMITS, open=True)

    def write(ident: int) -> tuple:
        with pool.connection() as connection:
            return connection.execute(INSERT.format(table, ident)).fetchone()
    return write


KINDS = {"redis-py": redis_py, "sqlalchemy": sqlalchemy, "psycopg-pool": psycopg_pool}


def main(kind: str, first: str, table: str, host: str, user: str, password: str, database: str = "") -> None:
    ended = threading.Event()
    threading.Thread(target=lambda: (sys.stdin.read(), ended.set()), daemon=True).start()
    write, ident = KINDS[kind](table, host, user, password, database), int(first)
    while not ended.is_set():
        ident += 1
        print("try", ident, flush=True)
        sent = clock()
        try:
            term, address = write(ident)
            print("ack", ident, sent, clock(), address, term, flush=True)
        except Exception as failure:  # whatever a library raises, an application tries its next request
            print("bad", type(failure).__name__, " ".join(str(failure).split())[:200], flush=True)
        time.sleep(PAUSE)


if __name__ == "__main__":
    main(*sys.argv[1:])
