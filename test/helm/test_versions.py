#!/usr/bin/env python3
"""Which version of the server a release runs, in a real API server without nodes: an upgrade keeps what is installed, whatever a newer chart's default
is; another major version is refused with what to do; what Kubernetes before 1.34 refuses is not asked for."""
import contextlib
import http.server
import json
import threading
import unittest

from helmcase import CHART, REDIS, sets, yaml
from releases import CHARTS, MORE, Releases


class Versions(Releases):
    def test_an_installed_release_keeps_its_version(self):
        for chart, (container, old, new, _, _) in CHARTS.items():
            with self.subTest(chart=container):
                self.setUp()
                self.apply(chart, {"image.tag": old})
                self.apply(chart, MORE)
                tag, options = self.installed(container)
                self.assertEqual(tag, old)
                if chart == CHART:
                    self.assertEqual(options["bin-dir"], "/usr/lib/postgresql/15/bin")
                self.setUp()
                self.apply(chart)
                self.assertEqual(self.installed(container)[0], new)

    def test_another_major_is_refused(self):
        for chart, (container, old, _, other, words) in CHARTS.items():
            with self.subTest(chart=container):
                self.setUp()
                self.apply(chart, {"image.tag": old})
                self.refused(chart, {"image.tag": other}, words, f"To keep the version: --set image.tag={old}")
                self.assertEqual(self.installed(container)[0], old)
                self.apply(chart, {"image.tag": other, "updateStrategy.allowMajorChange": True})
                self.assertEqual(self.installed(container)[0], other)
                self.refused(chart, {"image.tag": old}, f"and these values want {old[0]}")

    def test_a_minor_goes_through(self):
        self.apply(CHART, {"image.tag": "15.4"})
        self.apply(CHART, {"image.tag": "15.20-bookworm"})
        self.assertEqual(self.installed("postgres")[0], "15.20-bookworm")

    def test_a_tag_that_tells_no_version(self):
        self.apply(CHART, {"image.repository": "example.org/pg", "image.tag": "ours", "image.binDir": "/usr/lib/postgresql/16/bin"})
        self.apply(CHART, {"image.repository": "example.org/pg", "image.tag": "ours-2"})
        self.assertEqual(self.installed("postgres")[1]["bin-dir"], "/usr/lib/postgresql/16/bin")
        self.refused(CHART, {"image.tag": "17"}, "pg runs PostgreSQL 16")

    def test_a_digest(self):
        digest = "sha256:" + "0" * 64
        self.apply(REDIS, {"image.digest": digest})
        self.apply(REDIS, {"image.digest": digest})
        self.refused(REDIS, MORE, "set image.tag or image.digest")

    def test_from_redis_to_valkey(self):
        self.apply(REDIS, {"image.tag": "7.2"})
        self.refused(REDIS, {"engine": "valkey"}, "pg runs Redis 7.2, and these values want Valkey", "allowMajorChange=true")
        self.apply(REDIS, {"engine": "valkey", "updateStrategy.allowMajorChange": True})
        tag, options = self.installed("redis")
        self.assertEqual((tag, options["engine"]), ("9.1", "valkey"))
        self.apply(REDIS, {"engine": "valkey"})
        self.refused(REDIS, MORE, "pg runs Valkey, and Redis cannot read")
        self.setUp()
        for tag in ("7.4", "8", "7"):
            self.apply(REDIS, {"image.tag": tag, "updateStrategy.allowMajorChange": True})
            self.refused(REDIS, {"engine": "valkey"}, "Valkey reads the data of Redis up to 7.2")

    def test_the_limit_of_revisions_stays_where_it_cannot_be_changed(self):
        self.apply(CHART, {"revisionHistoryLimit": 4})
        for version, limit in (("v1.33.0", 4), ("v1.34.0", 7)):
            with older(self.server.api, version) as address:
                done = self.helm.run("template", "pg", CHART, "--namespace", self.namespace, "--dry-run=server", "--kubeconfig", "/dev/null", "--kube-apiserver", address,
                                     *sets({"revisionHistoryLimit": 7}))
            workload = next(o for o in yaml.safe_load_all(done.stdout) if o and o["kind"] == "StatefulSet")
            self.assertEqual(workload["spec"]["revisionHistoryLimit"], limit, version)


@contextlib.contextmanager
def older(api, version):
    """The address of a server that answers questions as the real one does, but for its version."""
    class Answer(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            status, body = (200, {"major": "1", "minor": version.split(".")[1], "gitVersion": version}) if self.path.startswith("/version") else api.request("GET", self.path)
            text = json.dumps(body).encode()
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)

        def log_message(self, *_):
            pass
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Answer) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


if __name__ == "__main__":
    unittest.main(warnings="ignore")
