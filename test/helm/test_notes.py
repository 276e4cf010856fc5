#!/usr/bin/env python3
"""The commands that the notes of a release print do what they say, in their order. Those of `upgrade.from` need two images, and are left out.

The real kubectl and Helm run them. The API server has no nodes, so kubectl gets as far as choosing the pod of `exec` and `port-forward`, and the test goes on there.
"""
import json
import os
import re
import shlex
import subprocess
import unittest
import urllib.request
from pathlib import Path

from helmcase import CHART, COORDINATOR, RABBITMQ, REDIS, jobs, layout
from running import BOUND, Running

import networks
import system_servers

COMMAND = re.compile(r"(?:^ +|: )((?:kubectl|helm|mainstay|mkdir|chmod) .*|for .*\n(?:.*\n)*? +done)$", re.M)
POSTGRESQL = {"image": {"tag": system_servers.PG_MAJOR}, "postgresql": {"databases": {"app": {"owner": "app"}}}}
BACKUP = {"url": "file:///backups", "existingClaim": "backups", "drill": {"schedule": "0 4 * * 0"}}


class Notes(Running):
    def shell(self, command):
        folders = (os.path.dirname(self.helm.path), os.path.dirname(layout.find("kubectl")), os.path.dirname(jobs.PROGRAM), os.environ["PATH"])
        return subprocess.run(["bash", "-e", "-o", "pipefail", "-c", command], env={**self.helm.env, "KUBECONFIG": self.server.kubeconfig, "PATH": ":".join(folders)},
                              cwd=self.scratch.name, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=BOUND, check=False)

    def chosen_pod(self, command):
        said = self.shell(command).stderr
        found = re.search(r"pod (\S+) does not have a host assigned", said)
        self.assertTrue(found, f"{command}: {said}")
        return self.pods[found[1]]

    def run_command(self, command):
        """Returns what it printed. After `port-forward`, commands run in that pod's network."""
        words = command.removesuffix(" &").split()
        if "port-forward" in words:
            self.forwarded = self.chosen_pod(command.removesuffix(" &"))
            return ""
        if "exec" in words:
            container = words[words.index("-c") + 1] if "-c" in words[:words.index("--")] else None
            done = self.chosen_pod(command).execute(container, shlex.split(command.partition(" -- ")[2]), "SELECT current_user;" if "-it" in words else "")
        elif words[0] == "mainstay":
            with networks.inside(self.forwarded.pid):
                done = self.shell(command)
        else:
            done = self.shell(command)
        self.assertEqual(done.returncode, 0, f"{command}\n{done.stdout}{done.stderr}\n{self.pods.describe()}")
        return done.stdout

    def follow(self, notes, **expected):
        """Runs all commands. `expected` has a pattern of the output for each, by a word of the command; or a function, which runs it with what it needs."""
        commands = COMMAND.findall(notes)
        self.assertEqual(len(commands), len(expected), f"a command without its check, or the reverse:\n{notes}")
        for command, (word, check) in zip(commands, expected.items()):
            self.assertIn(word.replace("_", " "), command.replace("-", " "))
            if callable(check):
                check(command)
            else:
                self.assertRegex(self.run_command(command), check, command)

    def succeeds(self, pod, container, *words, stdin=""):
        done = self.pods[pod].execute(container, words, stdin)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def password_of(self, secret):
        return lambda command: self.assertEqual(self.run_command(command), self.secret(secret)["password"])

    def page(self, notes, title):
        def check(command):
            self.run_command(command)
            url = re.search(r"http://[\w.]+:\d+/?", notes)[0]
            with networks.inside(self.forwarded.pid), urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=30) as answer:
                self.assertIn(title, answer.read().decode())
        return check

    def switchover(self, command):
        def primary():
            return next((pod.name for pod in self.pods.pods.values() if pod.metadata["labels"].get("mainstay.io/role") == "primary"), None)
        former = primary()
        self.run_command(command)
        self.wait("another primary", lambda: primary() not in (None, former))
        self.wait_ready("db-0", "db-1")

    def backup_list(self, command):
        self.wait("a backup", lambda: any(archive["backups"] for archive in json.loads(self.succeeds("db-0", "mainstay", "mainstay", "backup", "list", "-o", "json"))["archives"]))
        self.assertRegex(self.run_command(command), r"20\d\d-\d\d-\d\d")

    def drill(self, command):
        self.run_command(command)
        self.wait("the drill has passed", lambda: self.pods["db-drill-now-0"].phase == "Succeeded", ignoring=KeyError)


class Postgresql(Notes):
    def test_with_backups_and_a_coordinator(self):
        notes = self.install("db", CHART, {**POSTGRESQL, "instances": 2, "backup": BACKUP})
        self.follow(notes, rollout_status="complete", mainstay_status="primary", get_secret=self.password_of("db-user-app"), psql="postgres", switchover=self.switchover,
                    test_db="Succeeded", backup_list=self.backup_list, create_job=self.drill)
        notes = self.install("co", COORDINATOR, {"replicas": 1, "clusters": [{"name": "db"}]})
        self.wait_ready("co-0")
        self.follow(notes, exec_deploy="db", forward_deploy=self.page(notes, "Mainstay"), mkdir="^$", get_secret="^$", chmod="^$", forward_service="^$", mainstay_clusters="db")


class Redis(Notes):
    def test_with_backups(self):
        notes = self.install("db", REDIS, {"instances": 2, "image": {"tag": system_servers.version("redis-server")}, "backup": BACKUP})
        self.follow(notes, rollout_status="complete", mainstay_status="primary", get_secret=self.password_of("db-user-default"), switchover=self.switchover,
                    test_db="Succeeded", backup_list=self.backup_list, create_job=self.drill)


class Rabbitmq(Notes):
    def follow_brokers(self, instances, **more):
        notes = self.install("db", RABBITMQ, {"instances": instances, "image": {"tag": system_servers.version("rabbitmq-server")}})
        self.follow(notes, rollout_status="complete", mainstay_status="db-0", get_secret=self.password_of("db-default-user"),
                    port_forward=self.page(notes, "RabbitMQ Management"), **more, test_db="Succeeded")

    def test_one_broker(self):
        self.follow_brokers(1)

    def test_three_brokers(self):
        def starts():
            return Path(self.pods["db-0"].running["mainstay"].log).read_text(encoding="utf-8", errors="replace").count("Server startup complete")

        def restart(command):
            before = self.wait("the first start is logged", starts)
            self.run_command(command)
            self.wait("the broker has started again", lambda: starts() > before)
        self.follow_brokers(3, restart=restart)


class Following(Notes):
    """The source is a plain server in the pod `old`."""

    def setUp(self):
        super().setUp()
        self.create_secret("login", password="secret")
        self.server.api.create(f"{self.pods.core}/pods", {"metadata": {"name": "old", "labels": {"app": "old"}}, "spec": {
            "containers": [{"name": "old", "image": "old", "command": ["sleep", "infinity"], "volumeMounts": [{"name": "tmp", "mountPath": "/tmp"},
                                                                                                              {"name": "shm", "mountPath": "/dev/shm"}]}],
            "volumes": [{"name": "tmp", "emptyDir": {}}, {"name": "shm", "emptyDir": {}}]}})
        self.wait("the pod has a shell", lambda: self.pods["old"].ready and self.at_source("echo here"), ignoring=(KeyError, AssertionError))

    def at_source(self, script, stdin=""):
        return self.succeeds("old", None, "sh", "-ec", f"export PGDATA=/tmp/data PGHOST=/tmp; {script}", stdin=stdin)

    def follow_source(self, chart, values, client, **more):
        """The notes begin with a wait for the pods, which ends only once the source is prepared."""
        notes = self.install("db", chart, {**values, "instances": 1})
        prepare = next(command for command in COMMAND.findall(notes) if command.endswith("source prepare"))
        self.wait("the agent runs", lambda: self.pods["db-0"].phase == "Running", ignoring=KeyError)
        self.at_source(client, self.wait("the commands for the source", lambda: self.run_command(prepare), ignoring=AssertionError))
        self.wait_ready("db-0")
        self.follow(notes, rollout_status="complete", mainstay_status="db-0", get_secret="^secret$", **more)

    def becomes(self, role):
        def check(command):
            self.run_command(command)
            self.wait(role, lambda: self.pods["db-0"].metadata["labels"].get("mainstay.io/role") == role)
        return check

    def follow_postgresql(self, source, **more):
        self.at_source("""initdb -E UTF8 --locale=C.UTF-8; printf 'host %s all all scram-sha-256\\n' all replication >>$PGDATA/pg_hba.conf
                          printf '%s\\n' "listen_addresses = '*'" "unix_socket_directories = '/tmp'" 'wal_level = logical' >>$PGDATA/postgresql.conf
                          pg_ctl start -t 200 -l /tmp/log; psql -c "CREATE ROLE app LOGIN PASSWORD 'secret'" -c 'CREATE DATABASE app OWNER app'
                          psql -d app -c 'SET ROLE app; CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1)'""")
        values = {**POSTGRESQL, "postgresql": {**POSTGRESQL["postgresql"], "users": {"app": {"existingSecret": "login"}}},
                  "source": {"address": "old:5432", "tls": "disable", **source}}
        self.follow_source(CHART, values, "psql -v ON_ERROR_STOP=1", psql="postgres", test_db="Succeeded", source_prepare="ROLE", source_check="0 problems", **more)

    def test_postgresql(self):
        def promote(command):
            password = re.search("mainstay_repl:(.*)", self.secret("db-passwords")["pgpass"])[1]
            self.at_source("pg_ctl stop -t 200; touch $PGDATA/standby.signal; cat >>$PGDATA/postgresql.conf; pg_ctl start -t 200 -l /tmp/log",
                           f"primary_conninfo = 'host=db-source user=mainstay_repl password={password}'\n")
            self.wait("the source follows", lambda: "streaming" in self.at_source("psql -c 'SELECT status FROM pg_stat_wal_receiver'"))
            self.becomes("primary")(command)
        self.follow_postgresql({}, promote=promote, demote=self.becomes("standby_leader"))

    def test_import(self):
        self.follow_postgresql({"mode": "logical", "passwordSecret": "login"}, source_verify="orders: equal", promote=self.becomes("primary"))

    def test_redis(self):
        self.at_source("cd /tmp; redis-server --daemonize yes --protected-mode no --requirepass secret")
        values = {"image": {"tag": system_servers.version("redis-server")}, "redis": {"users": {"default": {"existingSecret": "login"}}},
                  "source": {"address": "old:6379", "tls": "disable"}}
        self.follow_source(REDIS, values, "REDISCLI_AUTH=secret redis-cli", test_db="Succeeded", source_prepare="ACL", source_check="0 problems",
                           promote=self.becomes("primary"), demote=self.becomes("standby_leader"))


if __name__ == "__main__":
    unittest.main(warnings="ignore")
