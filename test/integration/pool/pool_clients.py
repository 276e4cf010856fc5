"""Applications' drivers at their defaults, each a program that inserts (its name, a counter) into the table `writes`.

None retries or reconnects: the first error ends the program. At the end of its input it prints how many writes were acknowledged."""
import os
import pathlib
import re
import signal
import subprocess
import tempfile

import client_libraries
from harness import PG_BIN

HERE = pathlib.Path(__file__).resolve().parent
TABLE = "CREATE TABLE writes (client text, n bigint)"
PGBENCH = {"simple": ["-M", "simple"], "extended": ["-M", "extended"], "prepared": ["-M", "prepared"], "reconnecting": ["-C", "-R", "8"]}
ALL = (*PGBENCH, "psycopg", "asyncpg", "node", "hikaricp")


def command(name):
    """Without the URL. Fetches the driver."""
    if name in PGBENCH:
        # A thread for each client: pgbench blocks while it prepares or connects, and would keep its own transactions from ending.
        return [os.path.join(PG_BIN, "pgbench"), "-n", "-c", "2", "-j", "2", "-R", "40", "-T", "3600", "-D", "n=0", "-f", "-", *PGBENCH[name]]
    if name == "node":
        return [*client_libraries.node(HERE / "writer.js", "pg@8.23.1"), name]
    if name == "hikaricp":
        return [*client_libraries.java(HERE / "Writer.java", "com.zaxxer:HikariCP:7.1.0", "org.postgresql:postgresql:42.7.15", "org.slf4j:slf4j-nop:2.0.20"), name]
    return [*client_libraries.python(HERE / "writer.py", "psycopg[binary]==3.3.11", "asyncpg==0.32.0"), name]


class Driver:
    def __init__(self, name, url, prefix=()):
        self.name, self.output = name, tempfile.TemporaryFile("a+")
        self.process = subprocess.Popen([*prefix, *command(name), url], stdin=subprocess.PIPE, stdout=self.output, stderr=self.output, text=True)
        if name in PGBENCH:
            self.process.stdin.write(f"\\set n :n + 1\n\\set id :n * 2 + :client_id\nBEGIN;\nINSERT INTO writes VALUES ('{name}', :id);\nCOMMIT;\n")
            self.process.stdin.close()

    def check(self):
        """Returns what it has printed."""
        self.output.seek(0)
        text = self.output.read()
        if self.process.poll() or re.search("error|aborted", text):
            raise AssertionError(f"{self.name} failed: {text}")
        return text

    def finish(self):
        """The number of acknowledged writes."""
        if self.name in PGBENCH:
            self.process.send_signal(signal.SIGALRM)  # as if its time were up
        self.process.stdin.close()
        self.process.wait(60)
        return int(re.search(r"(?:acknowledged|actually processed): (\d+)", self.check())[1])

    def close(self):
        self.process.kill()
        self.process.wait(10)
        self.process.stdin.close()
        self.output.close()
