"""Perses' dashboard view, from npm, as a page on loopback."""
import functools
import hashlib
import http.server
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import threading
import unittest

import asking  # noqa: F401  (for its paths)
import conda
import versions

SOURCES = pathlib.Path(__file__).with_name("perses")
PAGE = '<!doctype html><meta charset="utf-8"><link rel="icon" href="data:,"><link rel="stylesheet" href="page.css"><div id="root"></div><script src="page.js"></script>'


def with_npm():
    """An environment that has it."""
    folder = os.path.join(versions.CACHE, "nodejs")
    if not shutil.which("npm") and not os.path.isdir(folder):
        problem = conda.install(folder, "nodejs=26") if conda.tool() else "install npm, or micromamba to have it fetched"
        if problem:
            shutil.rmtree(folder, ignore_errors=True)
            raise unittest.SkipTest(problem)
    return {**os.environ, "PATH": f"{os.environ['PATH']}:{folder}/bin"}


def bundle():
    """The folder of the built page, which is cached until its sources change."""
    digest = hashlib.sha256(b"".join(path.read_bytes() for path in sorted(SOURCES.iterdir()) if path.is_file())).hexdigest()[:12]
    built = pathlib.Path(versions.CACHE, f"perses-view-{digest}")
    if not (built / "index.html").exists():
        env = with_npm()
        with tempfile.TemporaryDirectory() as work:
            shutil.copytree(SOURCES, work, dirs_exist_ok=True)
            for words in (["ci", "--ignore-scripts", "--no-audit", "--no-fund"], ["run", "build", "--", f"--outdir={built}"]):
                subprocess.run(["npm", *words], cwd=work, env=env, stdin=subprocess.DEVNULL, check=True, timeout=400)
        (built / "index.html").write_text(PAGE)
    return built


class Viewer:
    def __init__(self, prometheus_url, interval):
        files = self.files = {"/source.json": {"kind": "GlobalDatasource", "metadata": {"name": "prometheus"}, "spec": {"default": True, "plugin": {
            "kind": "PrometheusDatasource", "spec": {"directUrl": prometheus_url, "scrapeInterval": f"{interval}s"}}}}}

        class Handler(http.server.SimpleHTTPRequestHandler):
            def do_GET(self):
                if self.path not in files:
                    return super().do_GET()
                self.send_response(200)
                self.send_header("Cache-Control", "no-store")
                self.end_headers()
                self.wfile.write(json.dumps(files[self.path]).encode())

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Handler, directory=bundle()))
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def url(self, dashboard, start, end):
        self.files["/dashboard.json"] = {**dashboard, "metadata": {"project": "test", **dashboard["metadata"]}}
        return f"http://127.0.0.1:{self.server.server_port}/?start={int(start) * 1000}&end={int(end) * 1000}"
