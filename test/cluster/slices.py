"""When the endpoints of the namespace's Services changed: the part of an outage that lies between the members and kube-proxy.

    slices = Slices(world.api).start(); ...; slices.stop(); slices.since(moment)
"""
import http.client
import threading
from collections import namedtuple

from kubeapi import ApiError
from procs import now_ns
from world import NAMESPACE

PATH = f"/apis/discovery.k8s.io/v1/namespaces/{NAMESPACE}/endpointslices"
Change = namedtuple("Change", "at service pods")  # pods: the names of those that get new connections


class Slices:
    def __init__(self, api):
        self.api, self.changes, self.versions = api, [], {}
        self.stop_event = threading.Event()

    def start(self):
        threading.Thread(target=self._watch, daemon=True).start()
        return self

    def stop(self):
        self.stop_event.set()

    def _watch(self):
        while not self.stop_event.is_set():
            try:
                for event in self.api.watch(PATH, 600):
                    if self.stop_event.is_set():
                        return
                    self._take(event["object"])
            except (OSError, ApiError, http.client.HTTPException):  # the API server is away: that is one of the cases
                self.stop_event.wait(0.5)

    def _take(self, found):
        meta = found["metadata"]
        if self.versions.get(meta["name"]) == meta["resourceVersion"]:
            return
        self.versions[meta["name"]] = meta["resourceVersion"]
        if "service.kubernetes.io/headless" not in meta["labels"]:  # kube-proxy does not watch those
            pods = sorted(e["targetRef"]["name"] for e in found.get("endpoints") or [] if e["conditions"].get("ready"))
            self.changes.append(Change(now_ns(), meta["labels"]["kubernetes.io/service-name"], pods))

    def since(self, moment):
        return [c for c in self.changes if c.at > moment]
