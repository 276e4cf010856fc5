#!/usr/bin/env python3
"""A short life of real applications on each chart, through its Services (docs/APPLICATIONS.md). Status 3: this machine cannot run the bed, or the images are missing."""
import base64
import os
import sys
import unittest
import urllib.parse

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(TESTS, "kube"), os.path.join(TESTS, "integration")]
import cluster
import layout
import procs
import shell
from apps.bed import CRASH, PLANNED, Bed
from apps.bed_redis import without_losses_of_crashes
from apps.life import Life
from apps.run import DEFAULT_VERSIONS
from cases_change import _rolled
from engines import ENGINES
from harness import Failure, say
from test_pool_pods import make_image
from world import HEAL, NAMESPACE, World

HOME = "n1"  # the applications' node, which no event takes down


class PodsBed(Bed):
    """The calling thread moves to the network of the applications' node."""
    EVENTS = {"deployment": "migration", "switchover": PLANNED, "crash": CRASH, "dead node": CRASH, "rolling upgrade": PLANNED, "drain": PLANNED}
    kubernetes = True

    def __init__(self, life, deployments, stack):
        super().__init__(life, deployments, stack)
        self.scratch = procs.Scratch(prefix="mainstay-apps-")
        stack.callback(self.scratch.close)
        engine, self.ports = ENGINES[life.engine], iter(range(8000, 9000))
        self.w = w = (engine.world or World).up(None, engine, say)
        stack.callback(w.close)
        stack.callback(w.keep_evidence, "apps", "at its end")
        w.values["podAntiAffinity"] = "hard"
        self.configure(w.values)
        w.install()
        stack.enter_context(w.bed.inside(HOME))

    def configure(self, values):
        pass

    def take_port(self):
        return next(self.ports)

    def uri(self, secret, key="uri"):
        """Its parts, with the Service's address for its name, since a node has no cluster DNS."""
        uri = urllib.parse.urlsplit(base64.b64decode(self.w.bed.get("secret", secret, NAMESPACE)["data"][key]).decode())
        address = self.w.bed.get("service", uri.hostname.partition(".")[0], NAMESPACE)["spec"]["clusterIP"]
        return {"USER": uri.username, "PASSWORD": uri.password, "HOST": address, "PORT": uri.port, "DB": uri.path[1:]}

    def login(self, _name, _route):
        return self.uri(self.w.engine.secret)

    def mainstay(self, *words):
        pod = next((name for name, pod in self.w.pods().items() if pod["spec"].get("nodeName") == HOME), f"{self.w.release}-0")
        return self.w.kubectl("exec", pod, "-c", "mainstay", "--", "mainstay", *words, timeout=120)

    def status(self):
        try:
            self.mainstay("status", "--check=all")
        except shell.Failed as failure:
            return [str(failure)]
        return []

    def victim(self):
        """The node of the primary, which first leaves the applications' node."""
        if self.w.node_of(self.w.primary()) == HOME:
            self.switchover(None)
            self.w.wait("another primary", lambda: self.w.node_of(self.w.primary()) != HOME)
            self.w.wait_well()
        return self.w.node_of(self.w.primary())

    # ---- events ----
    def switchover(self, _period):
        self.mainstay("switchover", "--yes")

    def crash(self, _period):
        self.w.bed.kill_in(self.w.primary(), self.w.engine.container, self.w.engine.process, NAMESPACE)

    def dead_node(self, _period):
        node = self.victim()
        self.w.bed.silence(node)
        self.w.bed.power_off(node)
        self.repairs += [lambda: self.w.bed.power_on(node), lambda: self.w.bed.restore(node), self.w.wait_well]

    def rolling_upgrade(self, _period):
        self.w.values["podAnnotations"] = {"release": "next"}
        self.w.helm("upgrade")
        self.w.wait("all pods are replaced", lambda: _rolled(self.w), 2 * HEAL, 1)

    def drain(self, _period):
        node = self.victim()
        self.w.bed.kubectl("drain", node, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=150s", timeout=160)
        self.repairs += [lambda: self.w.bed.kubectl("uncordon", node), self.w.wait_well]


class PostgresqlPods(PodsBed):
    KEYS = {"direct": "uri", "transaction": "poolUri", "session": "sessionPoolUri", "replicas": "replicaPoolUri"}
    route_of_migrations = "session"

    def __init__(self, life, deployments, stack):
        super().__init__(life, deployments, stack)
        for route in self.KEYS:
            login = self.uri("pg-user-app", self.KEYS[route])
            self.w.wait(f"the route {route} leads to its member", lambda login=login, route=route: self.w.engine.sql(
                self.w, login["HOST"], "SELECT pg_is_in_recovery()", HOME) == [(route == "replicas",)], 150, 1)

    def configure(self, values):
        self.w.bed.load(make_image(self.scratch.path))
        values["postgresql"]["databases"].update({d.name: {"owner": d.name, "encoding": "UTF8", "locale": "C"} for d in self.deployments})
        values["postgresql"]["parameters"]["max_connections"] = 300  # for nine pools
        values["pool"] = {"enabled": True, "placement": "node", "session": {"enabled": True}, "replicas": {"enabled": True}, "resources": {"requests": {"cpu": "10m"}},
                          "image": {"repository": "docker.io/mainstay/pgbouncer", "tag": "test", "pullPolicy": "Never"}}

    def login(self, name, route):
        return self.uri(f"pg-user-{name.replace('_', '-')}", self.KEYS[route])

    def stored(self, name, application):
        if application.stored:
            return self.w.kubectl("exec", self.w.primary(), "-c", "postgres", "--", "psql", "-U", "postgres", "-Atc", application.stored, name).split()
        return None


class RedisPods(PodsBed):
    def stored(self, name, _application):
        session = self.w.engine.session(self.w.target(self.w.service), 10)
        self.stack.callback(session.close)
        return session("LRANGE", name, "0", "-1")

    def false_alarms(self):
        return without_losses_of_crashes(self.life, self.status())


class RabbitmqPods(PodsBed):
    EVENTS = {**PodsBed.EVENTS, "rolling upgrade": "restart", "drain": "restart"}

    def victim(self):
        return self.life.random.choice([node.name for node in self.w.bed.layout.nodes if node.name != HOME])


class Lives(unittest.TestCase):
    def live(self, engine, bed, applications, events):
        life = Life(0, engine, "", applications=[tuple(word.split(":")) for word in applications.split()], events=events, bed=bed)
        if found := life.run():
            raise Failure("\n".join(found))

    def test_postgresql(self):
        self.live("postgresql", PostgresqlPods, "django:direct rails:transaction hibernate:session",
                  ["deployment", "switchover", "crash", "dead node", "rolling upgrade", "drain"])

    def test_redis(self):
        self.live("redis", RedisPods, "celery:service sidekiq:service jedis:service", ["switchover", "crash", "dead node", "rolling upgrade", "drain"])

    def test_rabbitmq(self):
        self.live("rabbitmq", RabbitmqPods, "celery_amqp:broker amqp_java:broker", ["crash", "dead node", "drain"])


def main(*engines):
    try:
        cluster.check_here()
        for name in engines:
            ENGINES[name].of_version(DEFAULT_VERSIONS[name])
            cluster.check_archives([os.path.join(layout.images_dir(), f"{image}.tar") for image in ENGINES[name].images])
    except layout.CannotHere as reason:
        print(f"cannot here: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    procs.unwind_on_signals()
    unittest.main(warnings="ignore")


if __name__ == "__main__":
    main(*DEFAULT_VERSIONS)
