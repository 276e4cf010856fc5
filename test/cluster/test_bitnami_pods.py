#!/usr/bin/env python3
"""An application's chart replaces the stand-in of Bitnami's chart by Mainstay's, on real pods: with the values of `mainstay convert`, by `helm upgrade` and
as Argo CD does it, back again, and on to three members. Status 3: this machine cannot run the bed, or the images are missing (./dev image).
"""
import base64
import json
import os
import re
import shlex
import sys
import tempfile
import time
import unittest

import yaml

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path[:0] = [os.path.join(ROOT, "test", folder) for folder in ("kube", "helm")]
import bed
import cluster
import layout
import parents
import procs
import shell

IMAGES = {"Postgresql": ["postgres", "postgres-18"], "Afterwards": ["postgres", "postgres-18"], "Redis": ["redis"], "Valkey": ["valkey-9.1"],
          "Application": ["postgres"], "Broker": ["rabbitmq-4.2"], "Brokers": ["rabbitmq-4.2"]}
BED = "image.pullPolicy=Never mainstay.image.repository=docker.io/mainstay/agent mainstay.image.tag=dev mainstay.image.pullPolicy=Never".split()


def archives(story):
    return [os.path.join(ROOT, "build", "images", f"{name}.tar") for name in ("agent", *IMAGES[story])]


class Release(unittest.TestCase):
    """The release `blog`. A subclass has `server`, `set` (the StatefulSet's name), `image` (of its clients) and `values`."""
    rollout = 240  # seconds

    @classmethod
    def setUpClass(cls):
        cls.bed = cls.enterClassContext(bed.Bed.up(2, images=archives(cls.__name__)))
        cls.scratch = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="mainstay-bitnami-"))

    def setUp(self):
        self.namespace = self.id().rsplit(".", 1)[1].replace("_", "-")[:40].strip("-")
        self.bed.make_tenant_namespace(self.namespace)
        self.addCleanup(self.kubectl, "delete", "statefulsets,pods", "--all", "--wait=false")
        context = {"runAsUser": 999, "runAsNonRoot": True, "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"}}
        self.bed.apply([{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "client"}, "spec": {"terminationGracePeriodSeconds": 0, "containers": [
            {"name": "client", "image": self.image, "imagePullPolicy": "Never", "command": ["sleep", "3600"], "securityContext": context}]}}], self.namespace)

    def kubectl(self, *args, **more):
        return self.bed.kubectl("-n", self.namespace, *args, **more)

    def helm(self, *args):
        return self.bed.helm("-n", self.namespace, *args, *bed.AS_TENANT, timeout=300)

    def flags(self, *settings):
        return [word for setting in (*BED, *settings) for word in ("--set", f"{self.server}.{setting}")]

    def install_former(self):
        self.helm("install", "blog", parents.before(self.scratch, self.server, self.values))
        self.rolled()

    def upgrade(self, *settings):
        """Returns the notes."""
        return self.helm("upgrade", "--install", "blog", parents.after(self.scratch, self.server, self.values), "--render-subchart-notes", *self.flags(*settings))

    def sync(self, chart, *flags):
        """As Argo CD: rendered without the cluster, and applied once the hooks have succeeded."""
        objects = [o for o in yaml.safe_load_all(self.helm("template", "blog", chart, "--skip-tests", *flags)) if o]
        hooks = [o for o in objects if "helm.sh/hook" in o["metadata"].get("annotations", {})]
        if hooks:
            self.kubectl("delete", "jobs", "--all")
            self.bed.apply([o for o in hooks if o["metadata"]["annotations"]["helm.sh/hook"] != "pre-rollback"], self.namespace)
            self.kubectl("wait", "job", "--all", "--for=condition=Complete", "--timeout=120s", timeout=130)
        self.bed.apply([o for o in objects if o not in hooks], self.namespace)

    def rolled(self):
        self.kubectl("rollout", "status", f"statefulset/{self.set}", f"--timeout={self.rollout}s", timeout=self.rollout + 10)

    def mainstay(self, *args, member=0, check=True):
        return self.kubectl("exec", f"{self.set}-{member}", "-c", "mainstay", "--", "mainstay", *args, timeout=90, check=check)

    def green(self):
        self.rolled()
        try:
            self.bed.wait("status --check=all", lambda: self.mainstay("status", "--check=all"), 90, 1)
        except shell.Failed as failure:
            self.fail(f"{failure}\n{self.mainstay('status', '--check=all', check=False)}")

    def passwords(self):
        return {key: base64.b64decode(text).decode() for key, text in self.bed.get("secret", f"blog-{self.server}", self.namespace)["data"].items()}

    def client(self, script):
        """What it prints, once it succeeds."""
        return self.bed.wait(script.rsplit("\n", 1)[-1], lambda: [self.kubectl("exec", "-i", "client", "--", "sh", "-e", stdin=script).strip()], 120, 0.5)[0]

    def tools(self):
        """Defines kubectl and helm in a script."""
        return "".join(f'{tool}() {{ {layout.find(tool)} --kubeconfig {self.bed.kubeconfig} "$@"; }}\n' for tool in ("kubectl", "helm"))

    def follow_refusal(self, setting, words):
        """Runs the commands with which an upgrade is refused. Only the chart and the bed's images are filled in."""
        upgrade = f"helm -n {self.namespace} upgrade blog {parents.after(self.scratch, self.server, self.values)} --set {self.server}.{setting}"
        refusal = self.bed.run_in("cp", "bash", "-c", f"{self.tools()}! {upgrade} 2>&1", timeout=120)
        self.assertIn(words, refusal)
        commands = "\n".join(re.findall(r"^  (.*)$", refusal, re.M))
        commands = re.sub(r"oci://REGISTRY/(\w+)", lambda chart: f"{ROOT}/helm/{chart[1]} --set {','.join(BED)}", commands)
        self.bed.run_in("cp", "bash", "-eo", "pipefail", "-c", self.tools() + commands, stdin="", timeout=500)

    def run_the_notes(self, notes):
        """A switchover needs a second member, so this is for a cluster of three."""
        commands = re.findall(r"(?:^  |: )((?:kubectl|helm) -n .*)$", notes, re.M)
        self.assertGreaterEqual(len(commands), 5)
        for command in commands:
            if " port-forward " in command:  # it runs until it is stopped
                command = (f'{layout.find("kubectl")} --kubeconfig {self.bed.kubeconfig}{command.removeprefix("kubectl")} & trap "kill $!" EXIT\n'
                           f'until exec 3<>/dev/tcp/127.0.0.1/{command.split()[-1]}; do kill -0 $!; sleep 1; done\n'
                           'printf "HEAD / HTTP/1.0\\r\\n\\r\\n" >&3; read -r -t 30 _ status _ <&3; test "$status" = 200')
            with self.subTest(command):
                self.bed.run_in("cp", "bash", "-eo", "pipefail", "-c", self.tools() + command, stdin="", timeout=250)

    def there_and_back_and_on_to_three(self):
        self.install_former()
        passwords = self.passwords()
        self.write(1)
        began = time.monotonic()
        self.upgrade()
        self.rolled()
        self.write(2)
        print(f"{self.server}: the first write came {time.monotonic() - began:.0f} s after helm upgrade began", file=sys.stderr)
        self.green()
        self.helm("rollback", "blog", "1")
        self.rolled()
        self.write(3)
        self.upgrade()
        self.green()
        self.write(4)
        first = self.bed.pod(f"{self.set}-0", self.namespace)["metadata"]["uid"]
        notes = self.upgrade("instances=3")
        self.green()
        self.assertEqual(self.bed.pod(f"{self.set}-0", self.namespace)["metadata"]["uid"], first)
        self.run_the_notes(notes)
        self.write(5)
        self.mainstay("switchover", f"{self.set}-0", "--yes")
        self.green()
        self.upgrade("instances=1")
        self.bed.wait("one member", lambda: len(self.bed.get("pods", namespace=self.namespace, selector="mainstay.io/cluster,statefulset.kubernetes.io/pod-name")) == 1, 200, 1)
        self.write(6)
        self.helm("rollback", "blog", "1")
        self.rolled()
        self.write(7)
        self.assertEqual(self.passwords(), passwords)


class Blog(Release):
    server, image = "postgresql", "docker.io/library/postgres:15"

    def setUp(self):
        super().setUp()
        self.set, self.values = "blog-postgresql", {"auth": {"username": "blog", "database": "blog"}}

    def sql(self, text, role="blog", password=None, host=None):
        password = password or self.passwords()["password" if role == "blog" else "postgres-password"]
        return self.client(f"export PGPASSWORD={password} PGCONNECT_TIMEOUT=2\npsql -XqAt -h {host or self.set} -U {role} -d blog -c \"{text}\"")

    def write(self, step):
        """Adds the rows of this step, and checks that those of all earlier ones are there."""
        if step == 1:
            self.sql("CREATE TABLE IF NOT EXISTS posts (title text PRIMARY KEY)")
        self.sql(f"INSERT INTO posts SELECT md5(concat({step}, '-', n)) FROM generate_series(1, 10000) n ON CONFLICT DO NOTHING")
        self.assertEqual(self.sql("SELECT count(*) FROM posts", role="postgres"), str(step * 10000))


class Postgresql(Blog):
    def refusal(self, *settings):
        """The log of the hook that has refused an upgrade, after which all is as before."""
        def state():
            return {(o["kind"], o["metadata"]["name"], o["metadata"].get("generation") or o["metadata"]["resourceVersion"])
                    for o in self.bed.get("statefulsets,services,secrets,configmaps", namespace=self.namespace) if o.get("type") != "helm.sh/release.v1"}
        before = state()
        self.assertRaisesRegex(shell.Failed, "-extensions-", self.upgrade, *settings)
        self.assertEqual(state(), before)
        log = self.kubectl("logs", "-l", "app.kubernetes.io/component=secrets")
        self.kubectl("delete", "jobs", "--all", "--cascade=foreground", timeout=120)
        return log

    def test_there_and_back_and_on_to_three(self):
        self.there_and_back_and_on_to_three()

    def test_argo_cd_with_roles_of_ones_own(self):
        self.values.update(architecture="replication", image={"tag": "15"})
        self.values["auth"]["password"] = "in-the-values"
        self.set = "blog-postgresql-primary"
        self.sync(parents.before(self.scratch, self.server, self.values))
        self.write(1)
        passwords = self.passwords()
        self.sql("SET password_encryption = md5; CREATE ROLE reports LOGIN PASSWORD 'old'; ALTER ROLE blog CREATEROLE", role="postgres")
        chart = parents.after(self.scratch, self.server, self.values)
        self.sync(chart, *self.flags())
        self.rolled()
        self.assertEqual(self.sql("SELECT count(*) FROM posts", host="blog-postgresql-read"), "10000")
        self.sync(chart, *self.flags("instances=2"))
        self.green()
        self.write(2)
        self.assertEqual(self.sql("SELECT pg_is_in_recovery()", host="blog-postgresql-read"), "t")
        self.assertEqual(self.sql("SELECT rolcreaterole FROM pg_roles WHERE rolname = 'blog'", role="reports", password="old"), "t")
        self.assertEqual(self.passwords(), passwords)

    def test_refused_for_an_extension_and_then_interrupted(self):
        self.install_former()
        self.write(1)
        self.sql("CREATE EXTENSION IF NOT EXISTS hstore; UPDATE pg_extension SET extname = 'postgis' WHERE extname = 'hstore'", role="postgres")
        self.assertIn("The database blog has extensions that this image lacks: postgis.", self.refusal())
        self.assertIn("The server is PostgreSQL 15, and the image has 18.", self.refusal("image.tag=18", "updateStrategy.allowMajorChange=true"))
        # Applications often have the only password that is right.
        passwords = self.passwords()
        self.sql("ALTER ROLE postgres PASSWORD 'changed'", role="postgres")
        self.assertIn("has extensions that this image lacks: postgis.", self.refusal())
        self.sql("REVOKE CONNECT ON DATABASE template1 FROM PUBLIC; UPDATE pg_extension SET extname = 'hstore' WHERE extname = 'postgis'", role="postgres", password="changed")
        self.assertIn("can ask the database template1", self.refusal())
        self.sql(f"ALTER ROLE postgres PASSWORD '{passwords['postgres-password']}'; UPDATE pg_extension SET extname = 'postgis' WHERE extname = 'hstore'",
                 role="postgres", password="changed")
        self.upgrade("bitnami.checkExtensions=false")

        def adopting():
            return next(c for c in self.bed.pod(f"{self.set}-0", self.namespace)["status"]["initContainerStatuses"] if c["name"] == "adopt")
        self.bed.wait("the refusal", lambda: "has extensions that this image lacks: postgis" in json.dumps(adopting()), 120, 0.5)
        self.helm("rollback", "blog", "1")
        self.kubectl("delete", "pod", f"{self.set}-0", timeout=120)
        self.write(2)
        self.sql("DROP EXTENSION IF EXISTS postgis", role="postgres")
        self.upgrade()
        self.bed.wait("the adoption to begin", lambda: "waiting" not in adopting()["state"], 120, 0.05)
        self.kubectl("delete", "pod", f"{self.set}-0", "--grace-period=1", timeout=120)
        self.green()
        self.write(3)

    def test_what_has_changed_since_the_install_stays_and_a_rollback_limits_the_slots(self):
        self.install_former()
        self.write(1)
        self.sql("ALTER ROLE blog PASSWORD 'working' NOCREATEDB NOINHERIT CONNECTION LIMIT 7; ALTER DATABASE blog OWNER TO postgres", role="postgres")
        facts = "SELECT rolcreatedb, rolinherit, rolconnlimit, datdba::regrole FROM pg_roles, pg_database WHERE rolname = 'blog' AND datname = 'blog'"
        self.bed.apply([{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"},
                         "spec": {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}}], self.namespace)
        backup = ("backup.url=file:///backups", "backup.existingClaim=backups")
        self.upgrade(*backup)
        self.rolled()
        self.bed.wait("the warning", lambda: "role blog: its password differs" in " ".join(self.mainstay("status", check=False).split()), 90, 1)
        self.assertEqual(self.sql(facts, password="working"), "f|f|7|postgres")
        for password in ("working", "rotated"):
            self.upgrade(*backup, f"auth.password={password}")
            self.bed.wait("the role follows its Secret", lambda: self.sql("SELECT pg_has_role('blog', 'mainstay_keeps_password', 'MEMBER')", role="postgres") == "f", 120, 1)
            self.assertEqual(self.sql(facts, password=password), "f|f|7|postgres")
        self.bed.wait("the archive's slot", lambda: self.sql("SELECT slot_name FROM pg_replication_slots"), 120, 1)
        self.kubectl("delete", "pod", f"{self.set}-0", timeout=120)
        self.assertEqual(self.sql("SHOW max_slot_wal_keep_size"), "4GB")
        self.assertNotIn("max_slot", self.sql("SELECT pg_read_file('postgresql.auto.conf')", role="postgres"))
        self.helm("rollback", "blog", "1")
        self.rolled()
        self.assertEqual(self.sql("SHOW max_slot_wal_keep_size", password="rotated"), "4GB")

    def test_new_release(self):
        self.values["image"] = {"tag": "15"}
        self.upgrade()
        self.green()
        self.write(1)


class Afterwards(Blog):
    def test_backup_drill_and_major_upgrade(self):
        self.values["standIn"] = {"locale": "C"}  # the bed's 15 and 18 have different C libraries, with which an upgrade of other locales is refused
        self.install_former()
        self.write(1)
        self.bed.apply([{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"},
                         "spec": {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}}], self.namespace)
        backup = ("backup.url=file:///backups", "backup.existingClaim=backups", "backup.drill.schedule=0 4 * * 0", "backup.drill.checks[0]=blog=SELECT count(*) = 10000 FROM posts",
                  "primary.resourcesPreset=small")
        self.upgrade(*backup)
        self.rolled()
        self.bed.wait("a base backup", lambda: json.loads(self.mainstay("backup", "list", "-o", "json"))["archives"][0]["backups"], 180, 2)
        self.kubectl("create", "job", "drill", f"--from=cronjob/{self.set}-drill")
        status = self.bed.wait("the drill ends", lambda: {"succeeded", "failed"} & set(self.bed.get("job", "drill", self.namespace)["status"]), 240, 1)
        self.assertEqual(status, {"succeeded"}, self.kubectl("logs", "job/drill", "--all-containers", check=False))
        # Debian's 15 may be a later minor release than the stand-in of 18, which then rejects an option that it gives every column.
        self.sql("UPDATE pg_attribute SET attoptions = NULL WHERE attrelid >= 16384", role="postgres")
        self.upgrade(*backup, "image.tag=18", "upgrade.from=15")
        self.bed.wait("PostgreSQL 18", lambda: self.sql("SHOW server_version_num").startswith("18"), 300, 2)
        self.write(2)


class Redis(Release):
    server, set, image = "redis", "blog-redis-master", "docker.io/library/redis:7.0"
    values = {"architecture": "replication"}

    def ask(self, command, host=None):
        password = self.passwords()[f"{self.server}-password"]
        return self.client(f"export REDISCLI_AUTH={shlex.quote(password)}\ntimeout 5 {self.server}-cli -e -h {host or self.set} {command}")

    def write(self, step):
        self.ask(f"EVAL \"for n = 1, 10000 do redis.call('SET', '{step}-' .. n, n) end\" 0")
        self.assertEqual(self.ask("DBSIZE"), str(step * 10000))

    def test_there_and_back_and_on_to_three(self):
        self.there_and_back_and_on_to_three()

    def test_snapshots_only_and_any_password(self):
        """The user has switched the append-only file off, and does not tell the new chart."""
        self.values = {"auth": {"password": " two words #'\"\\ $x\n"}}
        self.install_former()
        self.write(1)
        self.ask("CONFIG SET appendonly no save '3600 1'")
        self.helm("upgrade", "blog", parents.before(self.scratch, self.server, {**self.values, "commonConfiguration": ""}))
        self.rolled()
        self.write(2)
        self.upgrade()
        self.green()
        self.write(3)
        self.assertIn("NOPERM", self.ask("FLUSHALL 2>&1 || true"))
        self.helm("rollback", "blog", "2")
        self.rolled()
        self.write(4)
        allowed = f"{self.server}.{self.set.split('-')[-1]}.disableCommands=[]"
        self.helm("upgrade", "blog", parents.after(self.scratch, self.server, self.values), *self.flags(), "--set-json", allowed)
        self.green()
        self.write(5)
        self.assertEqual(self.ask("FLUSHALL"), "OK")

    def test_sentinel_moves_by_the_commands_of_its_refusal(self):
        former = {"sentinel": {"enabled": True}, "replica": {"replicaCount": 2}, "auth": {"password": "two words"}}
        self.set = "blog-redis-node"
        self.helm("install", "blog", parents.before(self.scratch, self.server, former))
        self.rolled()
        self.set = "blog-redis-node-0.blog-redis-headless"
        self.write(1)
        self.follow_refusal("sentinel.enabled=true", "with Sentinel cannot be adopted")
        self.assertIn("READONLY", self.ask("SET late 1 2>&1 || true"))
        self.set = "blog-redis-new"
        self.write(2)


class Valkey(Redis):
    server, set, image = "valkey", "blog-valkey-primary", "docker.io/valkey/valkey:9.1"
    test_sentinel_moves_by_the_commands_of_its_refusal = None  # the stand-in has Sentinel only for Redis


def main(*stories):
    try:
        cluster.check_here()
        stories = [story for story in stories if any(word.partition(".")[0] == story for word in sys.argv[1:])] or stories
        if not all(os.path.exists(path) for story in stories for path in archives(story)):
            raise layout.CannotHere(f"images are missing: ./dev image agent pause {' '.join(sorted({name for story in stories for name in IMAGES[story]}))}")
    except layout.CannotHere as reason:
        print(f"cannot here: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    procs.unwind_on_signals()
    unittest.main()


if __name__ == "__main__":
    main("Postgresql", "Afterwards", "Redis", "Valkey")
