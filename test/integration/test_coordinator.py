#!/usr/bin/env python3
"""The coordinator over a real cluster: what it shows, what it does, and what is left when it is killed."""
import json
import os
import select
import shutil
import ssl
import subprocess
import time
import urllib.error
import urllib.request

from base import BOUND, main, say
from coordinator_case import Coordinator, CoordinatorCase
from harness import Cluster
from procs import now_ns


class Reading(CoordinatorCase):
    def test_what_it_shows_is_what_the_agents_show(self):
        primary = self.c.primary()
        line = self.c.clusters()[self.c.name]
        self.assertEqual((line["leader"], line["members"], line["members_up"], line["engine"]), (primary.name, 3, 3, "postgresql"))
        mine = json.loads(primary.ctl("status", "-o", "json").stdout)
        its = json.loads(self.c.ask("status", "-o", "json").stdout)
        self.assertEqual((mine["leader"], mine["epoch"]), (its["leader"], its["epoch"]))
        self.assertEqual([m["name"] for m in mine["members"]], [m["name"] for m in its["members"]])
        for verb in (["status"], ["clusters"], ["why"], ["plans"]):
            text = self.c.ask(*verb).stdout
            self.assertLessEqual(max(len(line) for line in text.splitlines()), 100, text)
        self.assertIn(primary.name, self.c.ask("why", primary.name).stdout)
        self.assertEqual(*(ask("why", "-n", "1").stdout.splitlines()[1:3] for ask in (self.c.ask, primary.ctl)))

    def test_a_member_that_is_lost_and_comes_back(self):
        target = self.standby()
        target.kill_all()
        self.c.wait("it is missed", lambda: self.c.health() == "degraded", BOUND, 0.3)
        text = self.c.ask("status").stdout
        self.assertRegex(text, rf"{target.name} +\S+ +no answer")
        out = self.c.ask("restart", target.name, check=False)
        self.assertEqual(out.returncode, 3, out.stderr)
        self.assertIn(f"{target.name} is unreachable", out.stderr)
        target.start()
        self.c.wait_ready(BOUND)
        self.c.wait("it is heard again", lambda: self.c.health() == "ok", BOUND, 0.3)

    def test_killed_it_knows_all_again_within_seconds(self):
        for c in self.c.coordinators:
            c.proc.kill()
        for c in self.c.coordinators:
            c.start()
        began = time.monotonic()
        self.c.wait("it sees the cluster", lambda: self.c.health() == "ok", 10, 0.1)
        say(f"a view after {time.monotonic() - began:.2f} s")

    def test_errors_say_what_to_do(self):
        for args, code, text in ((("status", "--cluster", "nonesuch"), 2, "no cluster nonesuch is known; `mainstay clusters` lists them"),
                                 (("switchover", "zz"), 2, "zz is not a member of"),
                                 (("reinit", self.c.primary().name), 3, "is the primary, which the others clone from"),
                                 (("forget", "a"), 2, "ask an agent: --address")):
            out = self.c.ask(*args, check=False)
            self.assertEqual(out.returncode, code, out.stderr)
            self.assertIn(text, out.stderr)


class Verbs(CoordinatorCase):
    def test_switchover_under_load(self):
        load, old, target = self.start_load(), self.c.primary(), self.standby()
        dry = self.c.ask("switchover", target.name, "--dry-run").stdout
        self.assertIn(f"{old.name} hands over to {target.name}", dry)
        since = now_ns()
        out = self.c.ask("switchover", target.name)
        self.assertIn(f"{target.name} is primary now", out.stdout)
        self.assertTrue(load.wait_acked(target.name, since, 3, BOUND), self.c.describe())
        self.outage(load, since)
        self.finish(load)

    def test_a_switchover_after_the_record_of_plans_was_deleted(self):
        """As by a reinstall of the cluster."""
        self.c.ask("switchover", self.standby().name)
        self.c.wait_ready(BOUND)
        shutil.rmtree(os.path.join(self.c.lock_dir, "plan"))
        target = self.standby()
        self.assertIn(f"{target.name} is primary now", self.c.ask("switchover", target.name).stdout)

    def test_pause_fence_reload_and_reinitialize(self):
        load, target = self.start_load(), self.standby()
        self.c.ask("pause")
        self.c.wait("all know of it", lambda: all((s or {}).get("paused") for s in self.c.statuses().values()), BOUND)
        self.c.wait("the coordinator, too", lambda: self.c.clusters()[self.c.name].get("paused"), 10)
        self.c.ask("resume")
        self.c.ask("fence", target.name)
        self.c.wait("its database is stopped", lambda: target.postmaster_pid() is None, BOUND)
        self.c.ask("unfence", target.name)
        self.c.wait_ready(BOUND)
        self.c.ask("reload")
        before = self.started()[target.name]
        self.c.wait("healthy", lambda: self.c.health() == "ok", BOUND, 0.3)
        self.c.ask("reinit", target.name)
        self.assertNotEqual(self.started()[target.name], before)
        self.finish(load)

    def test_rolling_restart_under_load(self):
        load, old, before = self.start_load(), self.c.primary(), self.started()
        process = self.background("restart", "-y")
        refused = {}
        while process.poll() is None:
            if self.plan().get("state") == "running" and not refused:
                out = self.c.ask("pause", check=False)
                refused = {"code": out.returncode, "text": out.stderr}
            time.sleep(0.2)
        code, out, err = self.wait_for(process, 10)
        self.assertEqual(code, 0, err + out + self.c.describe())
        say(out)
        if refused and refused["code"]:
            self.assertEqual(refused["code"], 3, refused)
            self.assertIn("is under way: wait for it to finish", refused["text"])
        after = self.started()
        self.assertEqual([m for m in before if before[m] == after[m]], [])
        self.assertIsNot(self.c.primary(), old)
        self.finish(load)


class OneMember(CoordinatorCase):
    OPTIONS = {"n": 1, "profile": "fast"}

    def test_a_restart_waits_for_no_standby(self):
        before, began = self.started(), time.monotonic()
        self.c.ask("restart", "-y")
        self.assertNotEqual(self.started(), before)
        self.assertLess(time.monotonic() - began, BOUND)
        self.c.wait("healthy", lambda: self.c.health() == "ok", BOUND, 0.3)

    def test_two_clusters_of_one_name(self):
        """Both are shown, and a change hits neither: staging and production behind one coordinator."""
        with Cluster(1, profile="fast") as other:
            other.members[0].overrides["listen/admin"] = f"unix:{self.c.sockets}/other.sock"
            other.start()
            other.prepare()
            other.wait_ready(BOUND * 2)

            def rows():
                return json.loads(self.c.ask("clusters", "-o", "json", check=False).stdout or "{}").get("clusters", [])
            self.c.wait("both are there", lambda: [c["leader"] for c in rows()] == ["a", "a"], BOUND, 0.3)
            self.assertEqual([(c["cluster"]["namespace"], c["members"]) for c in rows()], [("A", 1), ("B", 1)])
            self.assertEqual({json.loads(self.c.ask("status", "--cluster", f"{x}/demo", "-o", "json").stdout)["leader"] for x in "AB"}, {"a"})
            running = self.started(), other.members[0].postmaster_pid()
            for args in (("fence", "a", "--cluster", "demo"), ("restart", "--cluster", "A/demo"), ("config edit", "--set", "log.level=debug")):
                out = self.c.ask(*args, "-y", check=False)
                self.assertIn(out.returncode, (2, 3), out.stdout + out.stderr)
            self.assertIn("different clusters of one name", " ".join(self.c.ask("fence", "a", "--cluster", "demo", "-y", check=False).stderr.split()))
            self.assertEqual((self.started(), other.members[0].postmaster_pid()), running)
        if os.path.exists(f"{self.c.sockets}/other.sock"):
            os.unlink(f"{self.c.sockets}/other.sock")
        self.c.wait("one is left", lambda: self.c.health() == "ok", BOUND, 0.3)
        self.c.ask("restart", "-y")


class ConfigAndLogs(CoordinatorCase):
    """Logs, configuration and plans that wait."""

    def test_logs(self):
        who = self.standby()
        self.c.ask("reload", who.name, "--reason", "look at the log")
        for argv in (self.c.ask("logs", "-n", "50"), who.ctl("logs", "-n", "50")):
            self.assertRegex(argv.stdout, rf"{who.name} reload completed: reload\s+was\s+done")
            self.assertLessEqual(max(len(line) for line in argv.stdout.splitlines()), 100)
        lines = [json.loads(line) for line in self.c.ask("logs", who.name, "-o", "json").stdout.splitlines()]
        self.assertEqual({line["object"]["pod"] for line in lines}, {who.name})
        follow = self.background("logs", "--follow", "-n", "1", timeout=8)
        self.assertTrue(select.select([follow.stdout], [], [], BOUND)[0], "it prints the newest line")
        self.c.ask("reload", who.name)
        code, out, err = self.wait_for(follow, 20)
        self.assertEqual(code, 0, err)
        self.assertEqual(out.count("reload completed"), 2, out)  # the newest line of before, and what was added

    def test_a_parameter_for_all_members(self):
        load, name = self.start_load(), "postgresql.parameters.work_mem"

        def in_force():
            return {m.superuser("SHOW work_mem") for m in self.c.members}
        before = in_force()
        dry = self.c.ask("config edit", "--set", f"{name}=7MB", "--dry-run").stdout
        self.assertIn(f"+ {name}: 7MB", dry)
        self.assertEqual(in_force(), before)
        out = self.c.ask("config edit", "--set", f"{name}=7MB", "-y").stdout
        self.assertIn("in force at a, b, c" if self.c.primary().name == "a" else "in force at", out)
        self.c.wait("it is 7MB everywhere", lambda: in_force() == {"7MB"}, 20, 0.2)
        shown = self.c.ask("config show").stdout
        self.assertRegex(shown, r"work_mem: \"7MB\" +# shared settings:")
        self.assertIn("#   ", shown)
        for change, text in ((["--set", "postgresql.parameters.wrk_mem"], "has no value"), (["--set", "cluster=x"], "cannot be shared"),
                             (["--set", "postgresql.parameters.port=1"], "port"), ([], "nothing to change; give --set")):
            out = self.c.ask("config edit", "-y", *change, check=False)
            self.assertEqual(out.returncode, 2, out.stdout + out.stderr)
            self.assertIn(text, out.stderr)
        self.c.ask("config edit", "--unset", name, "-y")
        self.c.wait("the members' own count again", lambda: in_force() == before, 20, 0.2)
        self.finish(load)

    def test_a_switchover_at_a_time_of_a_coordinator_that_is_gone_then(self):
        load, old, target, leads = self.start_load(), self.c.primary(), self.standby(), self.c.leading_coordinator()
        out = self.c.ask("switchover", target.name, "-y", "--at", "12s")
        self.assertIn("scheduled; ", out.stdout)
        again = self.c.ask("switchover", target.name, "-y", "--at", "1h", check=False)
        self.assertEqual(again.returncode, 3, again.stderr)
        self.assertIn("is already scheduled", again.stderr)
        leads.proc.kill()
        self.assertIs(self.c.primary(), old)
        self.c.wait("it was done at its time", lambda: self.c.primary() is target, 40, 0.2)
        self.c.wait("the plan has ended", lambda: self.plan().get("state") == "done", 30, 0.3)
        leads.start()
        self.c.ask("switchover", "-y", "--at", "1h")
        self.c.ask("cancel", self.plan()["id"])
        self.assertEqual(self.plan()["state"], "cancelled")
        self.finish(load)


class FromElsewhere(CoordinatorCase):
    """By TLS, with certificates of `mainstay certs`: who gets in, and that no secret is left anywhere."""
    CANARY = "c4n4ryZZ"

    def mainstay(self, *argv):
        return subprocess.run([os.path.join(self.c.bin, "mainstay"), *argv], capture_output=True, text=True, timeout=60, check=False,
                              stdin=subprocess.DEVNULL, env=self.c.environment())

    def certificates(self):
        """Folders by name, of one authority for all clusters."""
        folder = os.path.join(self.c.scratch.path, "people")
        made = [self.mainstay("certs", "init", "--cluster", "*", "--dir", folder)]
        for role, name in (("coordinator", "c3"), ("viewer", "eve"), ("admin", "ann")):
            made.append(self.mainstay("certs", "issue", role, name, "--dir", folder))
        self.assertEqual([m.stderr for m in made if m.returncode], [])
        for path, _, files in os.walk(folder):
            for one in (path, *(os.path.join(path, f) for f in files)):
                self.c.own(one)
        return {who.split("-")[1]: os.path.join(folder, who) for who in ("coordinator-c3", "viewer-eve", "admin-ann")}

    def https(self, who, path, token=None):
        """HTTP status and body; `who` shows a certificate."""
        files = self.of[who]
        context = ssl.create_default_context(cafile=os.path.join(files, "ca.crt"))
        context.check_hostname = False
        if not token:
            context.load_cert_chain(os.path.join(files, "tls.crt"), os.path.join(files, "tls.key"))
        request = urllib.request.Request(f"https://127.0.0.1:{self.coordinator.http_port}{path}", headers={"Authorization": "Bearer " + token} if token else {})
        try:
            with urllib.request.urlopen(request, timeout=10, context=context) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as refused:
            return refused.code, refused.read().decode()

    def setUp(self):
        super().setUp()
        for c in self.c.coordinators:
            c.proc.kill()
        self.of, port = self.certificates(), self.c.ports.take()
        self.coordinator = Coordinator(self.c, "c3")
        own = self.of["c3"]
        self.coordinator.more = {"listen": {"grpc": f"127.0.0.1:{port}", "http": f"127.0.0.1:{self.coordinator.http_port}"},
                                 "tls": {"ca": f"{own}/ca.crt", "cert": f"{own}/tls.crt", "key": f"{own}/tls.key"}}
        self.coordinator.start()
        self.addCleanup(self.coordinator.proc.kill)
        self.by = ("--coordinator", f"127.0.0.1:{port}", "--timeout", "20s")
        self.c.wait("it makes changes", lambda: self.mainstay("cancel", "none", *self.by, "--tls-dir", self.of["ann"]).returncode == 2, BOUND, 0.3)

    def test_who_gets_in_and_no_secret_is_left(self):
        eve, ann = (("--tls-dir", self.of[who]) for who in ("eve", "ann"))
        self.assertEqual(self.mainstay("status", *self.by, *eve).returncode, 0)
        refused = self.mainstay("pause", "-y", *self.by, *eve)
        self.assertEqual(refused.returncode, 3, refused.stderr)
        self.assertEqual(self.mainstay("pause", "-y", *self.by, *ann).returncode, 0)
        self.assertEqual(self.mainstay("resume", "-y", *self.by, *ann).returncode, 0)
        self.assertEqual(self.https("eve", "/api/clusters")[0], 200)
        self.assertIn("eve", self.https("eve", "/api/me")[1])

        # Secrets come by every door: a token, a setting that may not be shared, a question.
        token = os.path.join(self.c.scratch.path, "token")
        with open(token, "w", encoding="utf-8") as f:
            f.write(self.CANARY + "token")
        self.c.own(token)
        # It was not told to ask Kubernetes who a token's owner is: whoever has no certificate does not come in at all.
        stranger = self.mainstay("status", *self.by, "--tls-ca", f"{self.of['eve']}/ca.crt", "--token-file", token)
        self.assertEqual(stranger.returncode, 4, stranger.stderr)
        self.assertIn("certificate", stranger.stderr)
        self.assertIn(self.https("eve", "/api/clusters", token=self.CANARY + "page")[0], (401, 403))
        for name in ("postgresql.password_file", "http.password_file", "postgresql.parameters.ssl_passphrase_command"):
            self.assertEqual(self.mainstay("config", "edit", "-y", "--set", f"{name}={self.CANARY}set", *self.by, *ann).returncode, 2, name)
        shown = self.mainstay("config", "show", *self.by, *ann)
        self.assertEqual(shown.returncode, 0, shown.stderr)

        places = {"log": self.coordinator.logged(), "config show": shown.stdout, "page": self.https("ann", "/api/clusters?limit=10")[1]}
        for kind in ("cmdline", "environ"):
            with open(f"/proc/{self.coordinator.proc.pid}/{kind}", "rb") as f:
                places[kind] = f.read().decode(errors="replace")
        for path, _, files in os.walk(self.c.coordinator_lock):
            for name in files:
                with open(os.path.join(path, name), encoding="utf-8", errors="replace") as f:
                    places[name] = f.read()
        keys = []
        for folder in self.of.values():
            with open(os.path.join(folder, "tls.key"), encoding="utf-8") as f:
                keys.append(f.read().split("\n")[1])
        self.assertIn("pause", places["log"])
        for place, text in places.items():
            for secret in (self.CANARY, *keys):
                self.assertNotIn(secret, text, place)
        with open(f"/proc/{self.coordinator.proc.pid}/limits", encoding="utf-8") as f:
            self.assertRegex(f.read(), r"Max core file size\s+0\s+0")

        key = os.path.join(self.of["c3"], "tls.key")
        self.assertNotIn("may read the key", places["log"])
        self.coordinator.proc.kill()
        os.chmod(key, 0o644)
        self.addCleanup(self.coordinator.start().proc.kill)
        self.c.wait("a warning", lambda: f"All users may read the key {key}" in self.coordinator.logged(), BOUND, 0.3)


if __name__ == "__main__":
    main()
