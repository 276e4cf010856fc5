#!/usr/bin/env python3
"""Two releases in two namespaces follow each other and swap by the lines of docs/SECOND_SITE.md and docs/REDIS_MOVING.md,
while a client writes to both of their Services.
Status 3: this machine cannot run the bed, or the images are missing (./dev image).
"""
import base64
import itertools
import os
import sys
import threading
import unittest

import psycopg2

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path[:0] = [os.path.join(ROOT, "test", name) for name in ("kube", "integration", "store")]
import bed
import cluster
import layout
import procs
import resp
import s3_server

IMAGES = {name: os.path.join(layout.images_dir(), f"{name}.tar") for name in ("agent", "postgres-18", "redis-8.8")}
SITES = ("east", "west")
SMALL = "instances=2,resources.requests.cpu=10m,resources.requests.memory=64Mi,mainstay.image.repository=docker.io/mainstay/agent,mainstay.image.tag=dev"


class Sites(unittest.TestCase):
    """A subclass has the chart, the release's name, the image, and put(), found() and ERRORS of its engine."""
    SERVICES = ("", "-ro", "-r", "-source")

    def setUp(self):
        self.bed = self.enterContext(bed.Bed.up(1, images=[IMAGES["agent"], IMAGES[self.IMAGE]]))
        self.bed.enforce_policies()
        self.acknowledged = {site: [] for site in SITES}
        self.stop = threading.Event()
        for site in SITES:
            self.bed.make_tenant_namespace(site)

    def helm(self, site, verb, values, *more):
        self.bed.helm("-n", site, verb, self.NAME, f"{ROOT}/helm/{self.CHART}", "--set", values, "--wait", *bed.AS_TENANT, *more, timeout=320)

    def secret(self, site, name, key):
        return base64.b64decode(self.bed.get("secret", name, site)["data"][key]).decode()

    def copy(self, site, name, key, other, new_name):
        self.bed.kubectl("-n", other, "create", "secret", "generic", new_name, f"--from-file={key}=/dev/stdin", stdin=self.secret(site, name, key))

    def agent(self, site, *words):
        return self.bed.kubectl("-n", site, "exec", f"{self.NAME}-0", "-c", "mainstay", "--", "mainstay", *words, timeout=90)

    def endpoints(self, site, service):
        slices = self.bed.get("endpointslices", namespace=site, selector=f"kubernetes.io/service-name={service}")
        return sorted(e["targetRef"]["name"] for s in slices for e in s.get("endpoints") or [] if e["conditions"]["ready"])

    def settled(self, site, role):
        """Waits until the Services are those of that role, and returns its holder."""
        def holder():
            pod, = (p["metadata"]["name"] for p in self.bed.get("pods", namespace=site, selector=f"mainstay.io/role={role}"))
            pods = [f"{self.NAME}-{i}" for i in range(2)]
            wanted = [[pod] if role == "primary" else [], [other for other in pods if other != pod], pods, [pod]]
            self.assertEqual([self.endpoints(site, self.NAME + service) for service in self.SERVICES], wanted[:len(self.SERVICES)])
            return pod
        return self.bed.wait(f"the Services of {site} with a {role}", holder, 90, 0.5)

    def address(self, site, service):
        return self.bed.get("service", service, site)["spec"]["clusterIP"]

    def begin_writes(self, **services):
        numbers = itertools.count()
        for site in SITES:
            writer = threading.Thread(target=self.write, args=(site, self.address(site, services.get(site, self.NAME)), numbers))
            writer.start()
            self.addCleanup(writer.join, 30)
            self.addCleanup(self.stop.set)

    def write(self, site, address, numbers):
        while not self.stop.wait(0.05):
            number = next(numbers)
            try:
                self.put(address, number)
            except self.ERRORS:
                continue  # not acknowledged
            self.acknowledged[site].append(number)

    def only_writes(self, site, other):
        """`other` follows, and gets all that either site has acknowledged."""
        self.settled(site, "primary")
        self.settled(other, "standby_leader")
        self.arrive(site, other, self.address(other, f"{self.NAME}-ro"))

    def arrive(self, site, other, reads):
        before = {name: len(numbers) for name, numbers in self.acknowledged.items()}
        self.bed.wait(f"writes at {site}", lambda: len(self.acknowledged[site]) > before[site] + 20)
        self.assertEqual(len(self.acknowledged[other]), before[other])
        wanted = {number for numbers in self.acknowledged.values() for number in list(numbers)}
        self.bed.wait(f"{len(wanted)} writes at {other}", lambda: wanted <= self.found(reads), every=0.5)

    def helm_test(self, site):
        self.assertIn("Succeeded", self.bed.helm("-n", site, "test", self.NAME, timeout=200))

    def fail_over_and_swap_twice(self):
        self.only_writes("east", "west")
        leader = self.settled("west", "standby_leader")
        self.bed.kubectl("-n", "west", "delete", "pod", leader, timeout=120)
        self.assertNotEqual(self.settled("west", "standby_leader"), leader)
        self.only_writes("east", "west")

        for old, new in (SITES, reversed(SITES)):
            self.before_demotion(old)
            self.agent(old, "demote")
            self.bed.wait(f"an empty Service at {old}", lambda old=old: not self.endpoints(old, self.NAME), 5)
            self.agent(new, "promote")
            self.bed.wait(f"a primary in the Service at {new}", lambda new=new: self.endpoints(new, self.NAME), 5)
            self.only_writes(new, old)
            self.helm_test(new)
        print("acknowledged and found at both sites:", {site: len(numbers) for site, numbers in self.acknowledged.items()}, file=sys.stderr)

    def before_demotion(self, site):
        pass


class PostgresqlSites(Sites):
    CHART, NAME, IMAGE, ERRORS = "postgresql", "pg", "postgres-18", psycopg2.Error
    BOTH = f"{SMALL},postgresql.databases.app.owner=app,postgresql.serverTls.generate=true"
    WEST = "postgresql.existingSecret=east-passwords,postgresql.users.app.existingSecret=east-app"

    def sql(self, address, text):
        with self.bed.inside("n1"):
            session = psycopg2.connect(host=address, user="app", password=self.password, sslmode="require", connect_timeout=2, tcp_user_timeout=3000)
        try:
            session.autocommit = True
            cursor = session.cursor()
            cursor.execute(text)
            return cursor.fetchall() if cursor.description else []
        finally:
            session.close()

    def put(self, address, number):
        self.sql(address, f"INSERT INTO counted VALUES ({number})")

    def found(self, address):
        return {number for number, in self.sql(address, "TABLE counted")}

    def install_east(self, values):
        self.helm("east", "install", f"{self.BOTH},{values}")
        self.copy("east", "pg-passwords", "pgpass", "west", "east-passwords")
        self.copy("east", "pg-user-app", "password", "west", "east-app")
        self.password = self.secret("east", "pg-user-app", "password")
        self.bed.wait("a table", lambda: self.sql(self.address("east", "pg"), "CREATE TABLE IF NOT EXISTS counted (number int)") == [])


class Link(PostgresqlSites):
    def test_swap_and_back(self):
        self.install_east("service.source.enabled=true")
        self.copy("east", "pg-server-tls", "ca.crt", "west", "east-ca")
        self.helm("west", "install", f"{self.BOTH},{self.WEST},service.source.enabled=true,source.address=pg-source.east.svc:5432,source.caSecret=east-ca")
        self.begin_writes()
        self.only_writes("east", "west")
        self.helm_test("west")

        self.copy("west", "pg-server-tls", "ca.crt", "east", "west-ca")
        self.helm("east", "upgrade", "source.address=pg-source.west.svc:5432,source.caSecret=west-ca,postgresql.users.app.existingSecret=pg-user-app",
                  "--reuse-values")
        self.fail_over_and_swap_twice()


class Import(PostgresqlSites):
    """By the lines of docs/FROM_MANAGED.md. East stands in for the managed service."""

    def test_import(self):
        self.install_east("instances=1,postgresql.parameters.wal_level=logical")
        self.sql(self.address("east", "pg"), "ALTER TABLE counted ADD PRIMARY KEY (number)")
        self.copy("east", "pg-server-tls", "ca.crt", "west", "old-ca")
        self.bed.kubectl("-n", "west", "create", "secret", "generic", "old-login", "--from-literal=password=secret")
        self.helm("west", "install", f"{SMALL},source.mode=logical,source.address=pg.east.svc:5432,source.caSecret=old-ca,source.passwordSecret=old-login,"
                  "postgresql.users.app.existingSecret=east-app", "--wait=false")
        self.begin_writes()
        script = self.bed.wait("the SQL", lambda: self.agent("west", "source", "prepare"), 120, 1)
        self.bed.kubectl("-n", "east", "exec", "-i", "pg-0", "-c", "postgres", "--", "psql", "-h", "/var/run/postgresql", "-U", "postgres", "-v", "ON_ERROR_STOP=1",
                         stdin=script)
        self.bed.wait("the check passes", lambda: self.agent("west", "source", "check"), 120, 1)
        self.bed.kubectl("-n", "west", "rollout", "status", "statefulset/pg", timeout=240)
        self.assertIn("app.public.counted: equal", self.bed.kubectl("-n", "west", "exec", "service/pg", "-c", "mainstay", "--", "mainstay", "source", "verify", timeout=90))
        self.assertEqual(self.acknowledged["west"], [])
        print(self.agent("west", "promote"), file=sys.stderr)
        self.arrive("west", "east", self.address("west", "pg-ro"))
        self.helm("west", "upgrade", "source.address=", "--reuse-values")
        self.arrive("west", "east", self.address("west", "pg-ro"))


class Archives(PostgresqlSites):
    SERVICES = ("", "-ro", "-r")

    def test_swap_and_back(self):
        node = self.bed.layout.nodes[0]
        with self.bed.inside(node.name):
            storage = s3_server.serve(host=node.address)
        self.addCleanup(storage.server_close)
        self.addCleanup(storage.shutdown)
        url = {site: f"s3://backups/{site}?endpoint=http://{node.address}:{storage.server_port}" for site in SITES}
        for site, owner in itertools.product(SITES, SITES):
            self.bed.kubectl("-n", site, "create", "secret", "generic", f"{owner}-storage",
                             "--from-literal=AWS_ACCESS_KEY_ID=test-id", "--from-literal=AWS_SECRET_ACCESS_KEY=test-secret")
        backup = {site: f"backup.url={url[site]},backup.existingSecret={site}-storage" for site in SITES}
        follow = {site: f"source.cluster=pg,source.url={url[site]},source.existingSecret={site}-storage" for site in SITES}

        self.install_east(backup["east"])
        self.helm("west", "install", f"{self.BOTH},{self.WEST},{backup['west']},{follow['east']}")
        self.begin_writes()
        self.only_writes("east", "west")
        self.helm_test("west")
        self.agent("west", "source", "check")
        self.helm("east", "upgrade", f"{follow['west']},postgresql.users.app.existingSecret=pg-user-app", "--reuse-values")
        self.fail_over_and_swap_twice()

    def before_demotion(self, site):
        self.bed.wait("the follower's note", lambda: self.agent(site, "demote", "--dry-run"), 60, 2)


class Redis(Sites):
    CHART, NAME, IMAGE, ERRORS = "redis", "rd", "redis-8.8", (OSError, resp.RespError)

    def command(self, address, *words):
        with self.bed.inside("n1"):
            session = resp.Resp(6379, "default", self.password, host=address)
        try:
            return session(*words)
        finally:
            session.close()

    def put(self, address, number):
        self.command(address, "SADD", "counted", number)

    def found(self, address):
        return set(map(int, self.command(address, "SMEMBERS", "counted")))

    def test_swap_and_back(self):
        self.helm("east", "install", SMALL)
        self.helm("east", "upgrade", "source.address=rd-source.west.svc:6379,source.tls=disable,redis.users.default.existingSecret=rd-user-default",
                  "--reuse-values")
        self.copy("east", "rd-replication", "password", "west", "east-replication")
        self.copy("east", "rd-user-default", "password", "west", "east-default")
        self.password = self.secret("east", "rd-user-default", "password")
        self.helm("west", "install", f"{SMALL},source.address=rd-source.east.svc:6379,source.tls=disable,"
                                     "redis.existingSecret=east-replication,redis.users.default.existingSecret=east-default")
        self.begin_writes()
        self.only_writes("east", "west")
        self.helm_test("west")
        self.fail_over_and_swap_twice()

    def test_in_from_a_plain_server(self):
        self.password = "of-the-old-server"
        self.bed.kubectl("label", "namespace", "east", "pod-security.kubernetes.io/enforce-")
        self.bed.kubectl("-n", "east", "run", "old-redis", "--image=docker.io/library/redis:8.8", "--port=6379", "--expose", "--command", "--",
                         "redis-server", "--dir", "/tmp", "--requirepass", self.password)
        self.bed.kubectl("-n", "west", "create", "secret", "generic", "old-login", f"--from-literal=password={self.password}")
        self.helm("west", "install", f"{SMALL},source.address=old-redis.east.svc:6379,source.tls=disable,"
                                     "source.user=default,source.existingSecret=old-login,redis.users.default.existingSecret=old-login")
        self.assertIn("0 problems", self.agent("west", "source", "check"))
        self.begin_writes(east="old-redis")
        self.settled("west", "standby_leader")
        self.arrive("east", "west", self.address("west", "rd-ro"))
        self.agent("west", "promote")
        primary = self.settled("west", "primary")
        self.arrive("west", "east", self.address("east", "old-redis"))
        # The old server follows the Service, and so outlasts a failover.
        self.bed.kubectl("-n", "west", "delete", "pod", primary, timeout=120)
        self.assertNotEqual(self.settled("west", "primary"), primary)
        self.arrive("west", "east", self.address("east", "old-redis"))


if __name__ == "__main__":
    try:
        cluster.check_here()
        if not all(map(os.path.exists, IMAGES.values())):
            raise layout.CannotHere("images are missing: ./dev image agent pause postgres-18 redis-8.8")
    except layout.CannotHere as reason:
        print(f"cannot here: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    procs.unwind_on_signals()
    unittest.main()
