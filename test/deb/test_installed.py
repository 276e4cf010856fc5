#!/usr/bin/env python3
"""docs/BY_HAND.md on fresh machines: apt installs the package, a real systemd runs its units, and the page's blocks run as they stand."""
import atexit
import json
import pathlib
import re
import shutil
import signal
import sys
import tempfile
import unittest

import debs
import machines
from machines import wait

sys.path.append(str(debs.ROOT / "test" / "kube"))
import apiserver
import kubepki
import layout

PAGE = (debs.ROOT / "docs" / "BY_HAND.md").read_text()
COORDINATOR = "--coordinator unix:/run/mainstay-coordinator/coordinator.sock"
WORK = pathlib.Path()


def blocks(heading, page=PAGE):
    return re.findall(r"^```sh\n(.*?)^```$", re.split(r"\n##+ ", page.partition(f"# {heading}\n")[2])[0], re.M | re.S)


def psql(member):
    return f"psql -h /run/mainstay/{member} -p {5441 + 'abc'.index(member)} -d app"


def setUpModule():
    global WORK
    WORK = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="mainstay-deb-", dir="/var/tmp")))
    machines.bootstrap(WORK / "fresh")
    debs.make(WORK / "fresh" / "root")
    # In a process of its own, since test/integration has another module debs.
    fetched = machines.run("env", "-C", debs.ROOT / "test/integration", sys.executable, "-c", "import pgbouncer; print(pgbouncer.fetch())", timeout=600)
    (WORK / "pgbouncer").symlink_to(fetched.splitlines()[-1])
    machines.leave_the_network()


class Case(unittest.TestCase):
    @classmethod
    def machine(cls, name):
        """A fresh one, after the page's first step."""
        machine = machines.Machine(name, WORK / name)
        machines.run("cp", "-a", "--reflink=auto", WORK / "fresh", machine.root, timeout=300)
        cls.addClassCleanup(shutil.rmtree, machine.root)
        cls.addClassCleanup(machine.cut_power)
        atexit.register(machine.cut_power)  # an interrupted unittest does not clean up
        machine.boot()
        machine.sh(*blocks("Install"))
        return machine

    @staticmethod
    def status(machine):
        return json.loads(machine.sh("mainstay status -o json 2> /dev/null"))

    @staticmethod
    def healthy(machine):
        try:
            wait("status --check=all to pass", lambda: machine.succeeds("mainstay status --check=all"))
        except AssertionError as error:
            raise AssertionError(machine.sh("mainstay status --check=all || journalctl -n 40 -u 'mainstay*'")) from error


class OneMachine(Case):
    @classmethod
    def setUpClass(cls):
        cls.m = cls.machine("db1")
        cls.said = cls.m.sh("echo '#### block'\n".join(blocks("Three members on one machine"))).split("#### block\n")
        cls.primary_after_the_page = cls.status(cls.m)["leader"]
        print(*cls.said, sep="\n", file=sys.stderr)

    def setUp(self):
        self.healthy(self.m)
        self.primary = self.status(self.m)["leader"]
        self.standby = min(set("abc") - {self.primary})
        self.sql(self.primary, f"CREATE TABLE {self._testMethodName[:63]} AS SELECT * FROM t")

    def tearDown(self):
        """Whatever a test does, the cluster recovers with the rows that were written just before."""
        self.healthy(self.m)
        self.assertEqual(self.sql(self.status(self.m)["leader"], f"SELECT count(*) FROM {self._testMethodName[:63]}"), "1000")
        if losses := self.status(self.m)["losses"]:
            self.fail(f"{losses}\n" + self.m.sh(f"journalctl -o cat -n 300 -u mainstay-agent@{losses[0]['member']} | grep -v '^{{'"))

    def sql(self, member, query):
        return self.m.sh(f"cd /; runuser -u postgres -- {psql(member)} -Atc '{query}'").strip()

    def connect_a_client(self, member):
        self.m.sh(f"systemd-run --collect --uid=postgres {psql(member)} -c 'SELECT pg_sleep(600)'")
        wait("the client", lambda: self.sql(member, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = $$PgSleep$$") == "1")

    def started(self, member):
        return self.sql(member, "SELECT pg_postmaster_start_time()")

    def show(self, unit, name):
        return self.m.sh(f"systemctl show --value -p {name} {unit}").strip()

    def processes(self):
        units = [f"{unit}@{member}" for unit in ("mainstay", "mainstay-agent") for member in "abc"]
        return [self.show(" ".join(units), "MainPID"), *map(self.started, "abc")]

    def assert_shut_down_cleanly(self, member, machine_runs=True):
        control = f"/usr/lib/postgresql/*/bin/pg_controldata /var/lib/mainstay/{member}/data"
        said = self.m.sh(control) if machine_runs else machines.run("chroot", self.m.root, "sh", "-c", control)
        self.assertRegex(said, r"cluster state: +shut down")

    def test_the_page_ends_with_a_failover(self):
        _, status, _, failover, clusters = self.said
        before = re.search(r"(?m)^([abc]) +primary +running", status)[1]
        self.assertIn("1000", failover.splitlines())
        self.assertNotEqual(self.primary_after_the_page, before, "nobody took over")
        self.assertIn("trial", clusters)
        shown = re.search(r"(?m)^MEMBER .*", PAGE)[0]
        self.assertIn(shown.split(), [line.split() for line in status.splitlines()])

    def test_the_units_verify(self):
        self.assertEqual(self.m.sh("systemd-analyze verify --recursive-errors=no mainstay@a.service mainstay-agent@a.service mainstay-coordinator.service"), "")

    def test_only_the_shim_is_root(self):
        said = self.m.sh("ps -o user=,comm= -p $(systemctl status mainstay@a mainstay-agent@a mainstay-coordinator -n 0 | grep -oP '─ *\\K\\d+' | paste -sd,)")
        self.assertEqual({tuple(line.split()) for line in said.splitlines()},
                         {("root", "mainstay-shim"), ("postgres", "postgres"), ("postgres", "mainstay")})

    def test_a_stop_hands_over_and_does_not_wait_for_clients(self):
        self.connect_a_client(self.primary)
        self.m.sh(f"systemctl stop mainstay@{self.primary}")
        self.assert_shut_down_cleanly(self.primary)
        for unit in (f"mainstay@{self.primary}", f"mainstay-agent@{self.primary}"):
            self.assertEqual((self.show(unit, "ActiveState"), self.show(unit, "Result")), ("inactive", "success"))
        self.assertIn("hand over first", self.m.sh(f"journalctl -u mainstay-agent@{self.primary} -n 200"))
        wait("another primary", lambda: self.m.succeeds("mainstay status --check"))
        self.m.sh(f"systemctl start mainstay@{self.primary}")
        self.healthy(self.m)
        self.assertNotEqual(self.status(self.m)["leader"], self.primary)

    def test_a_standby_stops_cleanly_with_a_client_connected(self):
        self.connect_a_client(self.standby)
        before = self.started(self.standby)
        self.m.sh(f"systemctl restart mainstay@{self.standby}")
        self.healthy(self.m)
        self.assertNotEqual(self.started(self.standby), before)
        self.assertNotIn("smart shutdown", self.m.sh("journalctl -u 'mainstay*'"))

    def test_the_databases_outlive_their_agents(self):
        before = [*map(self.started, "abc")]
        agent = self.show(f"mainstay-agent@{self.primary}", "MainPID")
        self.m.sh(f"kill -KILL {agent}")
        wait("a new agent", lambda: self.show(f"mainstay-agent@{self.primary}", "MainPID") not in ("0", agent))
        self.healthy(self.m)
        self.m.sh(f"systemctl restart mainstay-agent@{self.standby}")
        self.healthy(self.m)
        self.assertEqual([*map(self.started, "abc")], before)
        self.assertEqual(self.status(self.m)["leader"], self.primary)

    def test_a_reload_applies_a_setting_and_names_a_typo(self):
        file, before = f"/etc/mainstay/{self.standby}.yaml", self.processes()
        self.m.sh(f"cp {file} good.yaml; echo '  parameters: {{work_mem: 7MB}}' >> {file}; systemctl reload mainstay@{self.standby}")
        wait("the setting", lambda: self.sql(self.standby, "SHOW work_mem") == "7MB")
        wait("the signal in the log", lambda: "SIGHUP" in self.m.sh(f"journalctl -u mainstay-agent@{self.standby}"))
        self.assertFalse(self.m.succeeds(f"echo 'durabilty: strict' >> {file}; systemctl reload mainstay@{self.standby}"))
        wait("the typo in the log", lambda: "durabilty" in self.m.sh(f"journalctl -u mainstay@{self.standby}"))
        self.assertEqual(self.processes(), before)
        self.m.sh(f"systemctl restart mainstay@{self.standby}")
        wait("a start from the last accepted file", lambda: self.m.succeeds(f"runuser -u postgres -- {psql(self.standby)} -c 'SELECT 1'"))
        self.m.sh(f"cp good.yaml {file}; systemctl reload mainstay@{self.standby}")

    def test_a_member_with_missing_or_wrong_files_fails_and_says_why(self):
        self.assertFalse(self.m.succeeds("systemctl start mainstay@x"))
        self.assertIn("/etc/mainstay/x.", self.m.sh("systemctl status mainstay@x || true"))
        for options, unit, word in (("sokket /x", "mainstay@x", "sokket"),
                                    ("socket /run/mainstay/x/s\nbin-dir /bin\ndata-dir /var/lib/mainstay/x/data", "mainstay-agent@x", "clustre")):
            self.m.sh(f"cd /etc/mainstay; echo 'clustre: x' > x.yaml; echo '{options}' > x.shim; systemctl start mainstay@x || true")
            wait(f"{unit} to give up", lambda: self.show(unit, "ActiveState") == "failed")
            wait(f"{word} in the log", lambda: word in self.m.sh(f"journalctl -u {unit}"))
        self.m.sh("systemctl stop mainstay@x; rm /etc/mainstay/x.*; systemctl reset-failed")

    def test_the_sandbox_lets_the_agent_make_backups(self):
        self.m.sh("install -d -o postgres /srv/backups; cd /etc/mainstay; for m in a b c; do echo 'backup: {url: file:///srv/backups}' >> $m.yaml; done; "
                  "systemctl reload mainstay@{a,b,c}")
        wait("a base backup", lambda: self.m.succeeds("cd /; runuser -u postgres -- mainstay backup verify"))
        self.m.sh("sed -i /^backup:/d /etc/mainstay/[abc].yaml; systemctl reload mainstay@{a,b,c}")

    def test_the_coordinator_restarts_all_and_its_stop_takes_nothing_along(self):
        before = set(map(self.started, "abc"))
        wait("the cluster", lambda: self.m.succeeds(f"mainstay clusters {COORDINATOR} | grep -w ok"))
        self.m.sh(f"mainstay restart --yes --timeout 5m {COORDINATOR}")
        self.assertFalse(before & set(map(self.started, "abc")))
        self.m.sh("systemctl reload mainstay-coordinator; systemctl restart mainstay-coordinator; test -S /run/mainstay/a/shim.sock")

    def test_the_coordinator_watches_as_its_own_user(self):
        drop_in = "/etc/systemd/system/mainstay-coordinator.service.d/user.conf"
        again = "systemctl daemon-reload; systemctl restart mainstay-coordinator"
        self.m.sh(f"mv {drop_in} .; {again}")
        self.addCleanup(self.m.sh, f"mv user.conf {drop_in}; {again}")
        wait("the cluster", lambda: self.m.succeeds(f"mainstay clusters {COORDINATOR} | grep -w ok"))
        self.m.sh("pgrep -u mainstay -f 'mainstay coordinator'")

    def test_the_members_return_after_a_reboot_and_a_power_cut(self):
        self.m.shut_down()
        for member in "abc":
            self.assert_shut_down_cleanly(member, machine_runs=False)
        self.m.boot()
        self.healthy(self.m)
        self.m.cut_power()
        self.m.boot()

    def test_an_upgrade_restarts_no_member(self):
        before, coordinator = self.processes(), self.show("mainstay-coordinator", "MainPID")
        newer = debs.make(self.m.root / "var/tmp", debs.VERSION + ".1")
        self.assertIn("were not restarted", self.m.sh(f"NEEDRESTART_MODE=a apt install /var/tmp/{newer.name}"))
        self.assertEqual(self.processes(), before)
        self.assertNotEqual(self.show("mainstay-coordinator", "MainPID"), coordinator, "needrestart did nothing at all, so the test shows nothing about it")

    def test_a_purge_stops_the_members_and_keeps_their_data(self):
        self.assertIn("has left /var/lib/mainstay", self.m.sh("apt purge mainstay"))
        self.assertFalse(self.m.succeeds("pgrep ^mainstay"))
        for member in "abc":
            self.assert_shut_down_cleanly(member)
        self.assertEqual(self.m.sh("find /etc/systemd /etc/needrestart /usr /lib/systemd -name '*mainstay*' ! -name '*.service.d'"), "")
        self.m.sh(*blocks("Install"))
        self.assertFalse(self.m.succeeds("pgrep ^mainstay"))
        self.m.sh("systemctl enable --now mainstay@{a,b,c} mainstay-coordinator")

    def test_a_member_without_systemd(self):
        self.m.sh(f"systemctl stop mainstay@{self.standby}")
        self.m.sh(f"m={self.standby}\n{blocks('Without systemd')[0]}until mainstay status --check=all; do sleep 1; done\nkill %2; wait %2; kill %1; wait %1")
        self.assert_shut_down_cleanly(self.standby)
        self.m.sh(f"systemctl start mainstay@{self.standby}")

    def test_shells_complete_and_man_finds_the_pages(self):
        bash = ". /usr/share/bash-completion/bash_completion; __load_completion mainstay; COMP_WORDS=(mainstay switc) COMP_CWORD=1; _mainstay; echo $COMPREPLY"
        self.assertIn("switchover", self.m.sh(f"bash -c '{bash}'"))
        self.assertIn("switchover", self.m.sh("fish -c 'complete -C \"mainstay switc\"'"))
        zsh = ('zmodload zsh/zpty; zpty z zsh -f; zpty -w z "autoload compinit; compinit -u; echo rea\'\'dy"; zpty -r z said "*ready*"; '
               'zpty -wn z "mainstay switc\t"; zpty -r z said "*hover*"')
        (self.m.root / "root/tab.zsh").write_text(zsh)
        self.m.sh("timeout 60 zsh -f tab.zsh")
        self.m.sh("man -w mainstay mainstay-shim kubectl-mainstay")


class ThreeMachines(Case):
    """Each engine from the package's examples, with a real API server for the lock."""

    @classmethod
    def setUpClass(cls):
        try:
            kubectl = layout.find("kubectl")
            cls.server = cls.enterClassContext(apiserver.ApiServer(extra=["--bind-address=0.0.0.0"]))
        except layout.CannotHere as why:
            raise unittest.SkipTest(str(why))
        cls.all = {name: cls.machine(name) for name in ("db1", "db2", "db3")}
        cls.first = cls.all["db1"]
        shutil.copy(kubectl, cls.first.root / "usr/local/bin")
        home = cls.first.root / "root"
        (home / ".kube").mkdir()
        shutil.copy(cls.server.ca, home / ".kube")
        kubepki.write_kubeconfig(home / ".kube/config", f"https://kubernetes:{cls.server.port}", "ca.crt", cls.server.token)
        cls.first.sh(blocks("Three machines")[0] + """
            random > replication; random > cookie; echo 'user app on passwords=/etc/mainstay/secrets/app ~* &* +@all -@admin' > users
            for m in db1 db2 db3; do cp replication cookie users for-$m; done""")
        for name in ("db2", "db3"):
            shutil.copytree(home / f"for-{name}", cls.all[name].root / f"root/for-{name}")

    def start(self, engine):
        _, values, steps = blocks("Three machines")
        if engine != "postgresql":
            values = f"engine={engine} user={engine} debian_unit={engine}-server\napt install $debian_unit\n{blocks('Redis and RabbitMQ')[0]}"
        self.addCleanup(self.first.sh, "kubectl -n mainstay delete configmap main-mainstay main-mainstay-memory --ignore-not-found")
        for name, machine in self.all.items():
            self.addCleanup(machine.sh, f"systemctl disable --now mainstay@{name}; rm -rf /var/lib/mainstay/{name} /etc/systemd/system/mainstay*.d; systemctl daemon-reload")
            machine.sh(values + steps)

    def lose_the_primary(self):
        """Returns its machine and another one."""
        self.healthy(self.first)
        lost = self.all[self.status(self.first)["leader"]]
        other = next(machine for machine in self.all.values() if machine is not lost)
        lost.cut_power()
        try:
            wait("another primary", lambda: other.succeeds("mainstay status --check") and self.status(other)["leader"] != lost.name)
        except AssertionError:
            lost.boot()  # for the clean-up
            raise
        return lost, other

    def test_postgresql_survives_the_loss_of_a_machine(self):
        client = "PGPASSWORD=$(cat /etc/mainstay/secrets/app) psql 'postgresql://app@db1,db2,db3/app?target_session_attrs=read-write&connect_timeout=2' -Atqc "
        self.start("postgresql")
        self.healthy(self.first)
        self.first.sh(client + "'CREATE TABLE t AS SELECT generate_series(1, 1000) AS i'")
        lost, other = self.lose_the_primary()
        rows = other.sh(client + "'INSERT INTO t VALUES (0); SELECT count(*) FROM t'")
        lost.boot()
        self.assertEqual(rows.strip(), "1001")
        self.healthy(lost)
        lost.sh(f"mainstay switchover {lost.name} --yes")
        self.assertNotIn("forbidden", self.first.sh("journalctl -u 'mainstay*'").lower())

    def test_redis_survives_the_loss_of_a_machine(self):
        def cli(machine, words):
            return machine.sh(f"REDISCLI_AUTH=$(cat /etc/mainstay/secrets/app) redis-cli --user app -h {self.status(machine)['leader']} <<< $'{words}'").split()

        self.start("redis")
        self.healthy(self.first)
        self.assertEqual(cli(self.first, r"SET k v\nWAIT 2 10000"), ["OK", "2"])
        lost, other = self.lose_the_primary()
        value = cli(other, "GET k")
        lost.boot()
        self.assertEqual(value, ["v"])
        self.healthy(lost)

    def test_rabbitmq_forms_a_cluster(self):
        def serving():
            return self.first.succeeds("test $(mainstay status | grep -c ' yes  *3/3') = 3")

        self.start("rabbitmq")
        wait("three brokers", serving, 300)
        print(self.first.sh("mainstay status"), file=sys.stderr)
        self.all["db3"].sh("systemctl restart mainstay@db3")
        wait("the restarted broker", serving, 300)

    def test_kubectl_finds_its_plugin(self):
        self.assertIn("no running pod", self.first.sh("kubectl mainstay -n mainstay status || true"))


class Pool(Case):
    def test_the_page_and_the_units(self):
        def pid(unit):
            return m.sh(f"systemctl show --value -p MainPID {unit}").strip()

        def serves():
            wait("a write through the pool", lambda: m.succeeds(f"{client} -c 'CREATE TABLE w (); DROP TABLE w'"))
        bouncer, agent = "mainstay-pool@trial", "mainstay-pool-agent@trial"
        client = "PGCONNECT_TIMEOUT=5 PGPASSWORD=$(cat /var/lib/mainstay/trial/app) psql -h 127.0.0.1 -p 6432 -U app -v ON_ERROR_STOP=1"
        m = self.machine("db1")
        shutil.copytree(WORK / "pgbouncer", m.root / "opt/new", symlinks=True)
        program = m.root / "usr/local/sbin/pgbouncer"
        program.write_text('#!/bin/sh\ncd /opt/new/usr\nexec lib/*-gnu/ld-linux-* --library-path "$PWD"/lib/*-gnu sbin/pgbouncer "$@"\n')
        program.chmod(0o755)
        m.sh("apt-get install ca-certificates")
        m.sh("".join(blocks("Three members on one machine")[:2]))
        m.sh(*blocks("On machines", (debs.ROOT / "docs/POOL_SETUP.md").read_text()))
        self.assertEqual(m.sh(f"systemd-analyze verify --recursive-errors=no {bouncer}.service {agent}.service"), "")
        first, frozen = pid(bouncer), pid(agent)
        m.sh(f"systemctl kill --signal=STOP {agent}")
        wait("the watchdog", lambda: pid(agent) not in (frozen, "0"))
        self.healthy(m)
        m.sh(f"{client} -c 'SELECT 1' -c '\\! mainstay switchover --yes && touch switched' -c 'CREATE TABLE after ()'; test -e switched")
        self.assertEqual(pid(bouncer), first)
        m.sh(f"systemctl kill --signal=KILL {bouncer}")
        serves()
        self.healthy(m)
        m.sh(f"systemctl stop {bouncer}")
        self.assertEqual((pid(bouncer), pid(agent)), ("0", "0"))
        m.sh(f"systemctl start {bouncer}")
        serves()


if __name__ == "__main__":
    if why := machines.cannot() or (machines.RELEASE != machines.target.distribution() and machines.debian_root.cannot()):
        print(why)
        sys.exit(3)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    unittest.main()
