#!/usr/bin/env python3
"""examples/worker, built from the installed package, on a real API server with its own manifests and exactly its Role.

All workers of a case append to one file, so its lines are in the order of their acts. Status 3: this machine has no API server.
"""
import copy
import itertools
import json
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

import yaml

import stranger

sys.path.insert(0, str(stranger.ROOT / "test/kube"))
import apiserver
import kubepki
import layout
import procs

EXAMPLE = stranger.ROOT / "examples/worker"
LEASE = 4  # seconds
GROUPS = {"ServiceAccount": "api/v1", "Deployment": "apis/apps/v1", "Role": "apis/rbac.authorization.k8s.io/v1",
          "RoleBinding": "apis/rbac.authorization.k8s.io/v1"}
# What the kubelet gives a container, in namespaces of its own: the pod's name, and the account's files.
AS_POD = ('hostname "$1" && mount -t tmpfs none /var/run && mkdir -p $0 && mount --bind "$2" $0 && shift 2 && exec "$@"',
          "/var/run/secrets/kubernetes.io/serviceaccount")
UNSHARE = ("unshare", "--map-root-user", "--mount", "--uts")
NUMBERS = itertools.count()
SERVER = BASE = None
PROGRAMS = {}


def wait_for(what, condition, seconds=30):
    deadline = time.monotonic() + seconds
    while not (found := condition()):
        assert time.monotonic() < deadline, f"no {what} within {seconds} s"
        time.sleep(0.02)
    return found


class Case(unittest.TestCase):
    kind = "configmap"

    def setUp(self):
        self.ns, self.api = f"case-{next(NUMBERS)}", SERVER.api
        self.folder = BASE / self.ns
        (self.folder / "account").mkdir(parents=True)
        (self.folder / "acts").touch()
        self.running = {}
        self.api.create("/api/v1/namespaces", {"metadata": {"name": self.ns}})
        self.role = yaml.safe_load((EXAMPLE / f"role-{self.kind}.yaml").read_text(encoding="utf-8"))
        for item in (self.role, *yaml.safe_load_all((EXAMPLE / "worker.yaml").read_text(encoding="utf-8"))):
            self.api.create(self.path(item["kind"]) + "?fieldValidation=Strict", item)
        self.lock = f"/{'apis/coordination.k8s.io' if self.kind == 'lease' else 'api'}/v1/namespaces/{self.ns}/{self.kind}s/worker"
        shutil.copy(SERVER.ca, self.folder / "account/ca.crt")
        (self.folder / "account/namespace").write_text(self.ns, encoding="utf-8")
        self.new_token()
        self.set_rules(self.role["rules"])

    def tearDown(self):
        for process in self.running.values():
            process.kill()
            process.wait(10)
        terms = [term for term, _ in itertools.groupby(self.acts())]
        epochs = [epoch for _, epoch in terms]
        self.assertEqual(epochs, sorted(set(epochs)), f"two leaders at once: {terms}")

    def path(self, kind):
        return f"/{GROUPS[kind]}/namespaces/{self.ns}/{kind.lower()}s"

    def new_token(self):
        token = self.api.service_account_token(self.ns, "worker")
        (self.folder / "account/next").write_text(token, encoding="utf-8")
        (self.folder / "account/next").rename(self.folder / "account/token")
        config = yaml.safe_load(pathlib.Path(kubepki.write_kubeconfig(self.folder / "kubeconfig", SERVER.url, SERVER.ca, token)).read_text(encoding="utf-8"))
        config["contexts"][0]["context"]["namespace"] = self.ns
        (self.folder / "kubeconfig").write_text(json.dumps(config), encoding="utf-8")

    def rights(self, rules):
        return {(r["apiGroups"][0], r["resources"][0], "".join(r.get("resourceNames", ())), verb) for r in rules for verb in r["verbs"]}

    def set_rules(self, rules):
        """Returns when the server's authorizer has them."""
        self.api.replace(self.path("Role") + "/worker", {**self.role, "rules": rules})

        def allowed(group, resource, name, verb):
            asked = {"namespace": self.ns, "group": group, "resource": resource, "name": name, "verb": verb}
            review = {"spec": {"user": f"system:serviceaccount:{self.ns}:worker", "resourceAttributes": asked}}
            return self.api.create("/apis/authorization.k8s.io/v1/subjectaccessreviews", review)["status"]["allowed"]
        wait_for("new rules", lambda: {right for right in self.rights(self.role["rules"]) if allowed(*right)} == self.rights(rules))

    def without(self, right):
        rules = copy.deepcopy(self.role["rules"])
        for rule in rules:
            rule["verbs"] = [verb for verb in rule["verbs"] if self.rights([{**rule, "verbs": [verb]}]) != {right}]
        return [rule for rule in rules if rule["verbs"]]

    def start(self, name, *command, pod=True):
        command = command or (PROGRAMS["worker"], self.kind, str(LEASE))
        where = {"KUBECONFIG": str(self.folder / "kubeconfig")}
        if pod:
            if subprocess.run([*UNSHARE, "true"], capture_output=True, timeout=30, check=False).returncode:
                self.skipTest("this machine allows no mount namespace")
            command = (*UNSHARE, "sh", "-c", *AS_POD, name, self.folder / "account", *command)
            where = {"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(SERVER.port)}
        with open(self.folder / "acts", "ab") as acts, open(self.folder / name, "wb") as log:
            self.running[name] = subprocess.Popen(command, env={**stranger.ENVIRONMENT, **where}, stdout=acts, stderr=log)

    def start_three(self, **how):
        for letter in "abc":  # longer than a member's name may be
            self.start(f"a-deployment-with-a-long-name-6b44959bb8-zlv6{letter}", **how)
        return self.leader()

    def end(self, name, number=None):
        if number:
            self.running[name].send_signal(number)
        status = self.running[name].wait(30)
        del self.running[name]
        return status

    def log(self, name):
        return (self.folder / name).read_text(encoding="utf-8")

    def acts(self):
        return [(name, int(epoch)) for name, epoch in re.findall(r"^(.*) works in epoch (\d+)\n", self.log("acts"), re.M)]

    def leader(self, above=0):
        """Who acts next, in an epoch above this one."""
        known = len(self.acts())
        try:
            return wait_for("leader", lambda: next((act for act in self.acts()[known:] if act[1] > above), None))
        except AssertionError as error:
            raise AssertionError("\n".join([str(error), *map(self.log, self.running)])) from None

    def assert_stays(self, leader, seconds):
        known = len(self.acts())
        wait_for("more acts", lambda: len(self.acts()) > known + seconds * 5, seconds + 30)
        self.assertEqual(set(self.acts()[known:]), {leader})

    def timed(self, what, name, number, epoch):
        begun = time.monotonic()
        status = self.end(name, number)
        successor = self.leader(above=epoch)
        took = time.monotonic() - begun
        print(f"{self.kind}: the next leader works {took:.2f} s after {what}", file=sys.stderr)
        return status, successor, took


class ConfigMap(Case):
    def test_killed_frozen_and_stopped_leaders_are_replaced(self):
        first = self.start_three()
        self.assert_stays(first, LEASE)
        for name in self.running:
            self.assertIn(f"leader: {first[0]}\n", self.log(name))
        self.assertIn(first[0] + "_", json.dumps(self.api.get(self.lock)))
        _, second, took = self.timed("SIGKILL", first[0], signal.SIGKILL, first[1])
        self.assertGreater(took, LEASE / 2)

        self.running[second[0]].send_signal(signal.SIGSTOP)
        third = self.leader(above=second[1])
        self.running[second[0]].send_signal(signal.SIGCONT)
        self.assert_stays(third, 1)

        status, fourth, took = self.timed("SIGTERM", third[0], signal.SIGTERM, third[1])
        self.assertEqual((status, fourth[0]), (0, second[0]))
        self.assertLess(took, LEASE / 2)
        self.assertNotIn("problem:", self.log(third[0]))

    def test_three_of_one_name_with_a_kubeconfig(self):
        first = self.start_three(pod=False)
        self.assert_stays(first, 2)
        leading = [name for name in self.running if "this process leads" in self.log(name)]
        self.assertEqual(len(leading), 1)
        self.end(leading[0], signal.SIGKILL)
        self.assert_stays(self.leader(above=first[1]), 1)

    def test_each_missing_right_is_named_with_the_rule_that_mends_it(self):
        for right in sorted(self.rights(self.role["rules"])):
            with self.subTest(right):
                self.set_rules(self.without(right))
                self.start("a")
                self.assertEqual(self.end("a"), 1)
                _, resource, name, verb = right
                self.assertIn(" ".join(filter(None, ("may not", verb, resource, name, "in namespace", self.ns))) + ";", self.log("a"))
                self.assertEqual(self.rights(yaml.safe_load(self.log("a").partition("rules:\n")[2])), {right})

    def test_a_right_that_is_taken_away_later_reaches_the_program(self):
        self.start("a")
        first = self.leader()
        right = next(r for r in self.rights(self.role["rules"]) if r[3] == "update")
        self.set_rules(self.without(right))
        rule = wait_for("problem", lambda: re.search(rf"problem: .*update {self.kind}s worker in namespace {self.ns}.*add the rule (.*)\n", self.log("a")))
        self.assertEqual(self.rights([yaml.safe_load(rule[1])]), {right})
        wait_for("end of the term", lambda: "leads no more" in self.log("a"))
        self.assertNotIn("problem: none", self.log("a"))
        self.set_rules(self.role["rules"])
        self.leader(above=first[1])
        self.assertIn("problem: none", self.log("a"))

    def test_a_deleted_lock_makes_no_second_leader(self):
        leader = self.start_three()
        for _ in range(2):
            self.api.delete(self.lock)
            leader = self.leader(above=leader[1])
        self.assert_stays(leader, LEASE)

    def test_a_process_of_the_other_kind_is_refused(self):
        """As in a rolling update that changes the kind."""
        other = "configmap" if self.kind == "lease" else "lease"
        self.role["rules"] += yaml.safe_load((EXAMPLE / f"role-{other}.yaml").read_text(encoding="utf-8"))["rules"]
        self.set_rules(self.role["rules"])
        self.start("old")
        leader = self.leader()
        self.start("new", PROGRAMS["worker"], other, str(LEASE))
        self.assertNotEqual(self.end("new"), 0)
        self.assertIn("delete configmap,lease worker", self.log("new"))
        self.assert_stays(leader, 1)
        self.start("next")
        self.end("old", signal.SIGTERM)
        self.assertEqual(self.leader(above=leader[1])[0], "next")


class Lease(ConfigMap):
    kind = "lease"


class OrdinaryDay(Case):
    def test_the_five_lines(self):
        self.role["rules"][0]["resourceNames"] = ["reports"]
        self.set_rules(self.role["rules"])
        self.start("a", PROGRAMS["five"])
        self.leader()
        self.assertEqual(self.end("a", signal.SIGTERM), 0)
        self.assertIn("stopped by its owner", self.log("a"))

    def test_a_rolling_update_of_many_pods(self):
        """More names than the record has room for."""
        self.start("pod-0")
        leader = self.leader()
        for number in range(1, 20):
            self.start(f"pod-{number}")
            wait_for("follower", lambda: f"leader: {leader[0]}\n" in self.log(f"pod-{number}"))
            self.assertEqual(self.end(leader[0], signal.SIGTERM), 0)
            leader = wait_for("leader", lambda: self.acts()[-1][1] > leader[1] and self.acts()[-1])

    def test_the_token_is_replaced(self):
        self.start("a")
        first = self.leader()
        old = self.api.as_token(self.log("account/token"))
        self.api.delete(self.path("ServiceAccount") + "/worker")
        self.api.create(self.path("ServiceAccount"), {"metadata": {"name": "worker"}})
        self.new_token()
        wait_for("refusal of the old token", lambda: old.request("GET", self.lock)[0] == 401)
        self.assert_stays(first, LEASE)
        (self.folder / "account/token").write_text(old.token, encoding="utf-8")
        self.start("b")
        self.assertEqual(self.end("b"), 1)
        self.assertIn("the token is not accepted", self.log("b"))

    def test_the_api_server_hangs(self):
        first = self.start_three()
        SERVER.pause()
        try:
            self.start("late")
            wait_for("end of the term", lambda: "leads no more" in self.log(first[0]))
            known = len(self.acts())
            wait_for("problem", lambda: all("problem: " in self.log(name) for name in self.running))
            self.assertEqual(len(self.acts()), known)
        finally:
            SERVER.resume()
        self.leader(above=first[1])
        wait_for("recovery", lambda: all(re.findall("problem: (.*)", self.log(name))[-1] == "none" for name in self.running))
        self.assertEqual([process.poll() for process in self.running.values()], [None] * 4)

    def test_a_lock_that_cannot_be_released_is_an_error(self):
        self.start("a")
        self.leader()
        self.set_rules([])
        self.assertEqual(self.end("a", signal.SIGTERM), 1)
        self.assertRegex(self.log("a"), "was not released.*403")

    def test_the_lock_is_released_when_the_work_has_ended_and_not_before(self):
        for how, status in (("returns", 0), ("throws", 4)):
            self.start(how, PROGRAMS["lifecycle"], how, how)
            self.assertEqual(self.end(how), status)
            self.assertEqual(json.loads(self.api.get(self.lock)["metadata"]["annotations"]["control-plane.alpha.kubernetes.io/leader"])["holderIdentity"], "")
        self.start("lingers", PROGRAMS["lifecycle"], "lingers", "lingers")
        _, epoch = self.leader()
        self.assertGreater(epoch, 100)
        self.start("next")
        self.assertEqual(self.end("lingers"), 0)
        self.assertEqual(self.leader(above=epoch)[0], "next")


def main():
    global SERVER, BASE
    procs.unwind_on_signals()
    try:
        with apiserver.ApiServer() as SERVER, tempfile.TemporaryDirectory(prefix="mainstay-worker-") as scratch:
            BASE = pathlib.Path(scratch)
            prefix = stranger.install(BASE)
            five = shutil.copytree(EXAMPLE, BASE / "page/worker")
            (five / "main.cc").write_text(stranger.five_lines(), encoding="utf-8")
            PROGRAMS.update(worker=stranger.build_against(prefix, EXAMPLE, BASE), five=stranger.build_against(prefix, five, BASE / "five"),
                            lifecycle=stranger.build_against(prefix, stranger.HERE / "lifecycle", BASE))
            return 0 if unittest.main(exit=False).result.wasSuccessful() else 1
    except layout.CannotHere as reason:
        print(f"SKIPPED LOUDLY: {reason}", file=sys.stderr)
        return layout.EXIT_CANNOT


if __name__ == "__main__":
    sys.exit(main())
