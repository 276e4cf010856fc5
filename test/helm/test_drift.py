#!/usr/bin/env python3
"""The example for Flux, judged as its helm-controller detects drift: a forced server-side apply of the release's manifest as a dry run, compared with the
live objects without the ignored paths. Flux itself does not run."""
import json
import unittest
from pathlib import Path
from typing import Any

from helmcase import CHART, RABBITMQ, REDIS, ROOT, find, load_all
from releases import Releases

import kubeapi  # of test/kube

Object = dict[str, Any]
# KubePodApi::PinService and UnpinService.
SWITCHOVER = ({"mainstay.io/role": None, "statefulset.kubernetes.io/pod-name": "pg-1"}, {"mainstay.io/role": "primary", "statefulset.kubernetes.io/pod-name": None})


def plural(o: Object) -> str:
    return str(o["kind"]).lower().replace("policy", "policie") + "s"


def compared(o: Object, ignore: list[Object]) -> Object:
    for rule in ignore:
        if rule["target"]["kind"] == o["kind"] and tuple(rule["target"]["labelSelector"].split("=")) in o["metadata"]["labels"].items():
            for path in rule["paths"]:
                _, section, key = path.split("/")
                del o[section][key]
    return {**o, "status": None, "metadata": [o["metadata"].get(key) for key in ("labels", "annotations")]}


class Flux(Releases):
    def path(self, o: Object) -> str:
        return f"/{'api' if o['apiVersion'] == 'v1' else 'apis'}/{o['apiVersion']}/namespaces/{self.namespace}/{plural(o)}/{o['metadata']['name']}"

    def drifted(self, manifest: list[Object], ignore: list[Object]) -> list[Object]:
        api, dry_run = self.server.api, "?dryRun=All&force=true&fieldManager=helm-controller"
        return [o for o in manifest if compared(api.patch(self.path(o) + dry_run, o, kubeapi.APPLY), ignore) != compared(api.get(self.path(o)), ignore)]

    def test_a_switchover_is_no_drift(self) -> None:
        example = find(load_all(Path(ROOT, "examples/gitops/flux.yaml").read_text(encoding="utf-8")), "HelmRelease")["spec"]
        for chart in (CHART, REDIS, RABBITMQ):
            with self.subTest(chart=chart):
                self.setUp()
                values = [f"--set-json={key}={json.dumps(value)}" for key, value in example["values"].items() if chart == CHART]
                # The example's check would wait for pods, which an API server alone has not. Hooks are no part of the manifest.
                done = self.apply(chart, {"mainstay.image.repository": "example.org/agent"}, more=(*values, "--no-hooks", "-o", "json"))
                manifest = load_all(json.loads(done.stdout)["manifest"])
                self.assertEqual(self.drifted(manifest, []), [])
                writable = [o for o in manifest for rule in find(manifest, "Role", "pg")["rules"]
                            if plural(o) in rule["resources"] and o["metadata"]["name"] in rule["resourceNames"]]
                self.assertEqual(writable, [] if chart == RABBITMQ else [find(manifest, "Service", "pg")])
                for service in writable:
                    for selector, without_the_rule in zip(SWITCHOVER, (writable, [])):
                        self.server.api.patch(self.path(service) + "?fieldManager=mainstay-agent", {"spec": {"selector": selector}})
                        self.assertEqual(self.drifted(manifest, example["driftDetection"]["ignore"]), [])
                        self.assertEqual(self.drifted(manifest, []), without_the_rule)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
