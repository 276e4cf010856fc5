#!/usr/bin/env python3
"""What a new cluster begins with: the scripts of the shim's --init-dirs, exactly once, and the schemas and grants of the configuration."""
import glob
import gzip
import os
import unittest

from base import BOUND, main
from harness import Cluster, Failure

ODD = 'Sa$m$les"; --'


class NewCluster(unittest.TestCase):
    def cluster(self, scripts, n=1, schemas=()):
        self.c = c = Cluster(n=n, profile="fast")
        self.addCleanup(c.close)
        self.dir = os.path.join(c.scratch.path, "init")
        os.mkdir(self.dir)
        c.own(self.dir)
        self.write(scripts)
        c.shim_options = ["--init-dirs", self.dir]
        password = os.path.join(c.secrets, "app")
        with open(password, "w", encoding="utf-8") as f:
            f.write("app")
        os.chmod(password, 0o600)
        c.own(password)
        c.overrides.update({"postgresql/users": [{"name": "app", "password_file": password}, {"name": "Reader"}, {"name": "writer"}],
                            "postgresql/databases": [{"name": "app", "owner": "app", "schemas": list(schemas)}]})
        return c.start()

    def write(self, scripts):
        for name, text in scripts.items():
            with open(os.path.join(self.dir, name), "wb") as f:
                f.write(gzip.compress(text.encode()) if name.endswith(".gz") else text.encode())

    def rows(self, member):
        return member.superuser("SELECT string_agg(step, ' ' ORDER BY id) FROM steps", "app")

    def test_once_through_a_crash_and_a_failover(self):
        c = self.cluster({
            "1.sql": "SET ROLE app;\nCREATE TABLE steps (id serial, step text);\nCOPY steps (step) FROM stdin;\ncopy\n\\.\n"
                     "CREATE INDEX CONCURRENTLY ON steps (id);\nRESET ROLE;\nCREATE DATABASE other;\n\\connect other\nCREATE TABLE there ();\n",
            "2.sh": 'psql -U "$POSTGRES_USER" -d "$POSTGRES_DB" -c "INSERT INTO steps (step) VALUES (\'shell\')"\n'
                    'mark=${mainstay_file%/*}/.reached\n[ -e "$mark" ] || { echo "$PGDATA" >"$mark.new"; mv "$mark.new" "$mark"; sleep 100; }\n',
            "3.sql.gz": "INSERT INTO steps (step) VALUES ('packed');"}, n=3)
        mark = os.path.join(self.dir, ".reached")
        c.wait("the second script runs", lambda: os.path.exists(mark), 90)
        with open(mark, encoding="utf-8") as f:
            founder = {m.data_dir: m for m in c.members}[f.read().strip()]
        self.assertIsNone(c.primary())
        founder.kill_all()
        founder.start()
        primary = c.wait_ready()
        self.assertEqual(self.rows(primary), "copy shell packed")
        self.assertEqual(primary.superuser("SELECT count(*) FROM there", "other"), "0")
        primary.kill_all()
        successor = c.wait_primary(other_than=primary)
        primary.start()
        c.wait_ready()
        self.assertEqual(self.rows(successor), "copy shell packed")

    def test_a_script_that_fails_is_named_and_leaves_nothing(self):
        c = self.cluster({"1.sql": "CREATE TABLE steps (id serial, step text); INSERT INTO steps (step) VALUES ('one');", "2.sql": "\nSELEC 1;"})
        member = c.members[0]

        def reported(words):
            c.wait(f"status has {words}", lambda: words in " ".join(member.ctl("status", check=False).stdout.split()), 90, 0.5)
        reported(f"init script {self.dir}/2.sql: exit code 3: psql:{self.dir}/2.sql:2: ERROR: syntax error")
        self.write({"2.sql": "SELECT 1;", "3.sh": "exit 0", "4.txt": ""})
        reported("its `exit` would skip the others")
        self.write({"3.sh": "return 0"})
        reported("4.txt: exit code 64: its name does not end with")
        self.assertIsNone(c.primary())
        os.remove(os.path.join(self.dir, "4.txt"))
        self.assertEqual(self.rows(c.wait_primary(120)), "one")
        self.assertEqual(glob.glob(member.data_dir + ".old-*"), [])

    def test_a_failure_is_shown_while_the_next_try_runs(self):
        c = self.cluster({"1.sh": 'tried=$(dirname "$PGDATA")/tried; test -e "$tried" || { touch "$tried"; exit 7; }; touch "$tried.twice"; sleep 120'})
        member = c.members[0]
        c.wait("the second try", lambda: os.path.exists(os.path.join(os.path.dirname(member.data_dir), "tried.twice")), 90)
        c.wait("the first failure", lambda: "exit code 7" in str((member.status() or {}).get("warnings")), 30)

    def test_schemas_and_grants(self):
        schemas = [{"name": "sales", "readers": ["Reader"], "writers": ["writer"]}, {"name": ODD, "owner": "writer", "readers": ["public"]}]
        c = self.cluster({"1.sql": "CREATE TABLE sales.first (id serial); CREATE TABLE public.old ();"}, schemas=schemas)
        primary = c.wait_primary(90)

        def may(role, statement):
            try:
                primary.superuser(f'SET ROLE "{role}"; {statement}', "app")
            except Failure as refused:
                self.assertIn("permission denied", str(refused))
                return False
            return True
        self.assertTrue(may("app", "CREATE TABLE sales.later (id serial)"))
        for table in ("sales.first", "sales.later"):
            self.assertEqual([may(role, statement) for role in ("Reader", "writer") for statement in (f"TABLE {table}", f"INSERT INTO {table} DEFAULT VALUES")],
                             [True, False, True, True])
        self.assertFalse(may("writer", "CREATE TABLE sales.mine ()"))
        odd = '"' + ODD.replace('"', '""') + '"'
        self.assertTrue(may("writer", f"CREATE TABLE {odd}.t ()") and may("Reader", f"TABLE {odd}.t"))
        self.assertFalse(may("Reader", "TABLE old"))
        primary.superuser('REVOKE SELECT ON sales.first FROM "Reader"', "app")
        c.overrides["postgresql/databases"][0]["schemas"].append({"name": "public", "readers": ["Reader"]})
        primary.write_config()
        primary.ctl("reload", primary.name)
        c.wait("a table from before the grant can be read", lambda: may("Reader", "TABLE old"), BOUND)
        self.assertFalse(may("Reader", "TABLE sales.first"))


if __name__ == "__main__":
    main()
