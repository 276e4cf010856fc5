#!/usr/bin/python3
"""Two releases in two namespaces follow each other over TLS and swap, while a client writes to both of their Services.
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
sys.path.insert(0, os.path.join(ROOT, "test", "kube"))
import bed
import cluster
import layout
import procs

IMAGES = [os.path.join(layout.images_dir(), f"{name}.tar") for name in ("agent", "postgres")]
SITES = ("east", "west")
BOTH = ("postgresql.databases.app.owner=app,postgresql.serverTls.generate=true,service.source.enabled=true,instances=2,image.tag=15,"
        "resources.requests.cpu=10m,resources.requests.memory=64Mi,mainstay.image.repository=docker.io/mainstay/agent,mainstay.image.tag=dev")


class Sites(unittest.TestCase):
    def setUp(self):
        self.bed = self.enterContext(bed.Bed.up(1, images=IMAGES))
        self.acknowledged = {site: [] for site in SITES}
        self.stop = threading.Event()
        for site in SITES:
            self.bed.kubectl("create", "namespace", site)
            self.bed.kubectl("label", "namespace", site, "pod-security.kubernetes.io/enforce=restricted")

    def helm(self, site, verb, values, *more):
        self.bed.helm("-n", site, verb, "pg", f"{ROOT}/helm/postgresql", "--set", values, "--wait", *more, timeout=320)

    def secret(self, site, name, key):
        return base64.b64decode(self.bed.get("secret", name, site)["data"][key]).decode()

    def copy(self, site, name, key, other, new_name):
        self.bed.kubectl("-n", other, "create", "secret", "generic", new_name, f"--from-file={key}=/dev/stdin", stdin=self.secret(site, name, key))

    def agent(self, site, *words):
        return self.bed.kubectl("-n", site, "exec", "pg-0", "-c", "mainstay", "--", "mainstay", *words, timeout=90)

    def endpoints(self, site, service):
        slices = self.bed.get("endpointslices", namespace=site, selector=f"kubernetes.io/service-name={service}")
        return sorted(e["targetRef"]["name"] for s in slices for e in s.get("endpoints") or [] if e["conditions"]["ready"])

    def settled(self, site, role):
        """Waits until the Services are those of that role, and returns its holder."""
        def holder():
            pod, = (p["metadata"]["name"] for p in self.bed.get("pods", namespace=site, selector=f"mainstay.io/role={role}"))
            found = [self.endpoints(site, service) for service in ("pg", "pg-source", "pg-ro", "pg-r")]
            self.assertEqual(found, [[pod] if role == "primary" else [], [pod], sorted({"pg-0", "pg-1"} - {pod}), ["pg-0", "pg-1"]])
            return pod
        return self.bed.wait(f"the Services of {site} with a {role}", holder, 90, 0.5)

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

    def address(self, site, service):
        return self.bed.get("service", service, site)["spec"]["clusterIP"]

    def write(self, site, address, numbers):
        while not self.stop.wait(0.05):
            number = next(numbers)
            try:
                self.sql(address, f"INSERT INTO counted VALUES ({number})")
            except psycopg2.Error:
                continue  # not acknowledged
            self.acknowledged[site].append(number)

    def only_writes(self, site, other):
        """`other` follows, and gets all that either site has acknowledged."""
        self.settled(site, "primary")
        self.settled(other, "standby_leader")
        before = {name: len(numbers) for name, numbers in self.acknowledged.items()}
        self.bed.wait(f"writes at {site}", lambda: len(self.acknowledged[site]) > before[site] + 20)
        self.assertEqual(len(self.acknowledged[other]), before[other])
        wanted = {(number,) for numbers in self.acknowledged.values() for number in list(numbers)}
        reads = self.address(other, "pg-ro")
        self.bed.wait(f"{len(wanted)} writes at {other}", lambda: wanted <= set(self.sql(reads, "TABLE counted")), every=0.5)

    def test_swap_and_back(self):
        self.helm("east", "install", BOTH)
        self.copy("east", "pg-passwords", "pgpass", "west", "east-passwords")
        self.copy("east", "pg-user-app", "password", "west", "east-app")
        self.copy("east", "pg-server-tls", "ca.crt", "west", "east-ca")
        self.password = self.secret("east", "pg-user-app", "password")
        self.bed.wait("a table", lambda: self.sql(self.address("east", "pg"), "CREATE TABLE IF NOT EXISTS counted (number int)") == [])
        self.helm("west", "install", f"{BOTH},source.address=pg-source.east.svc:5432,source.caSecret=east-ca,"
                                     "postgresql.existingSecret=east-passwords,postgresql.users.app.existingSecret=east-app")
        numbers = itertools.count()
        for site in SITES:
            writer = threading.Thread(target=self.write, args=(site, self.address(site, "pg"), numbers))
            writer.start()
            self.addCleanup(writer.join, 30)
            self.addCleanup(self.stop.set)
        self.only_writes("east", "west")
        self.assertIn("Succeeded", self.bed.helm("-n", "west", "test", "pg", timeout=200))

        self.copy("west", "pg-server-tls", "ca.crt", "east", "west-ca")
        self.helm("east", "upgrade", "source.address=pg-source.west.svc:5432,source.caSecret=west-ca,postgresql.users.app.existingSecret=pg-user-app",
                  "--reuse-values")
        self.only_writes("east", "west")

        leader = self.settled("west", "standby_leader")
        self.bed.kubectl("-n", "west", "delete", "pod", leader, timeout=120)
        self.assertNotEqual(self.settled("west", "standby_leader"), leader)
        self.only_writes("east", "west")

        for old, new in (SITES, reversed(SITES)):
            self.agent(old, "demote")
            self.bed.wait(f"an empty Service at {old}", lambda old=old: not self.endpoints(old, "pg"), 5)
            self.agent(new, "promote")
            self.bed.wait(f"a primary in the Service at {new}", lambda new=new: self.endpoints(new, "pg"), 5)
            self.only_writes(new, old)
            self.assertIn("Succeeded", self.bed.helm("-n", new, "test", "pg", timeout=200))
        print(f"acknowledged and found at both sites: { {site: len(numbers) for site, numbers in self.acknowledged.items()} }", file=sys.stderr)


if __name__ == "__main__":
    try:
        cluster.check_here()
        if not all(map(os.path.exists, IMAGES)):
            raise layout.CannotHere("images are missing: ./dev image agent pause postgres")
    except layout.CannotHere as reason:
        print(f"cannot here: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    procs.unwind_on_signals()
    unittest.main()
