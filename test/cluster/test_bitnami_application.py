#!/usr/bin/env python3
"""An application of `./dev test apps` works on while its database goes from the stand-in of Bitnami's chart to three members. docs/APPLICATIONS.md says what it may see."""
import functools
import itertools

import test_bitnami_pods as pods  # first: it extends the path

import procs
import shell
from apps.bed import CRASH, PLANNED, Bed
from apps.life import Life


class AdoptingBed(Bed):
    """The application runs on a node, and keeps the Service's address and the password that it began with."""
    EVENTS = {"adoption": "adoption", "three members": "", "switchover": PLANNED, "crash": CRASH, "deployment": "migration"}
    route_of_migrations = "direct"
    kubernetes = True
    release: pods.Blog

    def __init__(self, life, deployments, stack):
        super().__init__(life, deployments, stack)
        release, self.adopted, self.take_port = self.release, False, functools.partial(next, itertools.count(8000))
        self.scratch = procs.Scratch(prefix="mainstay-apps-")
        stack.callback(self.scratch.close)
        release.install_former()
        self.address = release.bed.get("service", release.set, release.namespace)["spec"]["clusterIP"]
        self.password = release.passwords()["password"]
        stack.enter_context(release.bed.inside("n1"))

    def login(self, _name, _route):
        return {"USER": "blog", "PASSWORD": self.password, "HOST": self.address, "PORT": 5432, "DB": "blog"}

    def status(self):
        if not self.adopted:
            return ["there is no agent yet"]
        try:
            self.release.mainstay("status", "--check=all")
        except shell.Failed as failure:
            return [str(failure)]
        return []

    def false_alarms(self):
        return self.status() if self.adopted else []

    def stored(self, _name, application):
        return self.release.sql(application.stored).split()

    def primary(self):
        (pod,) = self.release.bed.get("pods", namespace=self.release.namespace, selector="mainstay.io/role=primary")
        return pod["metadata"]["name"]

    # ---- events ----
    def adoption(self, _period):
        self.release.upgrade()
        self.release.rolled()
        self.adopted = True

    def three_members(self, _period):
        self.release.upgrade("instances=3")
        self.release.rolled()

    def switchover(self, _period):
        self.release.mainstay("switchover", "--yes")
        self.release.bed.wait("another primary", lambda: self.primary() != f"{self.release.set}-0")

    def crash(self, _period):
        self.release.bed.kill_in(self.primary(), "postgres", "postgres -D", self.release.namespace)


class Application(pods.Blog):
    def test_django_from_bitnami_to_three_members(self):
        class OfThisRelease(AdoptingBed):
            release = self
        life = Life(0, "postgresql", "", applications=[("django", "direct")], events=list(AdoptingBed.EVENTS), bed=OfThisRelease)
        self.assertEqual(life.run(), [])
        self.assertEqual(self.bed.get("statefulset", self.set, self.namespace)["status"]["readyReplicas"], 3)


if __name__ == "__main__":
    pods.main("Application")
