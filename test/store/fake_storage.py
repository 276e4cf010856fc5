"""What the storages for tests have in common (s3_server.py, azure_server.py, gcs_server.py): on loopback, in memory, and as bad as a test wants.

POST /_control takes JSON, unsigned:
  keys               of the API                 the credentials that are good from now on
  ignore_conditions  true                       overwrites and says that all is well, as Garage does
  clock_offset       seconds                    its clock less the real one
  faults             ["503", "lost", ...]       one for each of the next requests: an HTTP code; "lost": done, never answered; "hang": 2 s of silence
                                                first; "cut": half of the body; "flip": a wrong byte in it; "refuse": closed at once; "": none
  forget             true                       an empty bucket
  identity           {"token": "...", ...}      of the services for credentials that the server also plays: "token" is the pod's that they accept,
                                                "life" for how many seconds theirs are good, "machine": false: it has no identity
and answers {"requests": [...], "objects": {name: size}}.
"""
import argparse
import email.utils
import http.server
import json
import sys
import threading
import time
from typing import Any, Callable
from xml.sax.saxutils import escape


class Storage:
    """What all connections share."""

    def __init__(self, bucket: str, keys: dict[str, str]) -> None:
        self.bucket = bucket
        self.lock = threading.Lock()
        self.objects: dict[str, tuple[bytes, dict[str, str]]] = {}
        self.requests: list[str] = []
        self.faults: list[str] = []
        self.keys = keys
        self.ignore_conditions = False
        self.clock_offset = 0.0
        self.before: Callable[[str, str], None] = lambda _verb, _path: None  # of a test in this process: may wait, or raise Refused
        self.identity: dict[str, Any] = {"token": "token-of-the-pod", "life": 3600, "machine": True}

    def control(self, wanted: dict[str, Any]) -> dict[str, Any]:
        with self.lock:
            for name in ("keys", "ignore_conditions", "clock_offset", "faults"):
                if name in wanted:
                    setattr(self, name, wanted[name])
            self.identity.update(wanted.get("identity", {}))
            if wanted.get("forget"):
                self.objects.clear()
            seen, self.requests = self.requests, []
            return {"requests": seen, "objects": {name: len(body) for name, (body, _) in self.objects.items()}}

    def now(self) -> float:
        return time.time() + self.clock_offset

    def end(self) -> str:
        """When credentials end that are handed out now."""
        return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self.now() + self.identity["life"]))


def as_s3(headers: dict[str, str]) -> str:
    """When the object was written, as listings have it."""
    return email.utils.parsedate_to_datetime(headers.get("Last-Modified", "Thu, 01 Jan 1970 00:00:00 GMT")).strftime("%Y-%m-%dT%H:%M:%S.000Z")


class Refused(Exception):
    """An answer that is no success."""

    def __init__(self, status: int, code: str, text: str = "") -> None:
        super().__init__(code)
        self.status, self.code, self.text = status, code, text or code


class Handler(http.server.BaseHTTPRequestHandler):
    """act() of each API sets `result`: status, body, headers."""
    protocol_version = "HTTP/1.1"
    storage: Storage
    KEYS: dict[str, str] = {}
    result: tuple[int, bytes, dict[str, str]]

    def log_message(self, *_: Any) -> None:
        """Silent."""

    def date_time_string(self, timestamp: float | None = None) -> str:
        return email.utils.formatdate((timestamp or time.time()) + self.storage.clock_offset, usegmt=True)

    def answer(self, status: int, body: bytes = b"", headers: dict[str, str] | None = None, fault: str = "") -> None:
        self.send_response(status)
        for name, value in (headers or {}).items():
            self.send_header(name, value)
        if "Content-Length" not in (headers or {}):
            self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command == "HEAD":
            return
        if fault == "flip" and body:
            body = bytes([body[0] ^ 1]) + body[1:]
        if fault == "cut":
            body = body[:len(body) // 2]
            self.close_connection = True
        self.wfile.write(body)

    def control(self, wanted: dict[str, Any]) -> dict[str, Any]:
        return self.storage.control(wanted)

    def act(self, body: bytes) -> None:
        raise NotImplementedError

    def error_headers(self, why: Refused) -> dict[str, str]:  # pylint: disable=unused-argument
        return {}

    def read(self, name: str) -> None:
        """GET and HEAD of an object."""
        with self.storage.lock:
            found = self.storage.objects.get(name)
        if found is None:
            raise Refused(404, "NoSuchKey")
        body, headers = found
        wanted = self.headers.get("Range")
        if self.command == "HEAD":
            self.result = (200, b"", {**headers, "Content-Length": str(len(body))})
        elif wanted:
            first, _, last = wanted.removeprefix("bytes=").partition("-")
            if int(first) >= len(body):
                raise Refused(416, "InvalidRange")
            end = min(int(last) + 1 if last else len(body), len(body))
            self.result = (206, body[int(first):end], {**headers, "Content-Range": f"bytes {first}-{end - 1}/{len(body)}"})
        else:
            self.result = (200, body, headers)

    def delete(self, name: str, status: int = 204) -> None:
        with self.storage.lock:
            if self.storage.objects.pop(name, None) is None and status != 204:
                raise Refused(404, "BlobNotFound")
        self.result = (status, b"", {})

    def list_bucket(self, arguments: dict[str, str], after: str) -> None:
        """As S3 and Google answer."""
        with self.storage.lock:
            names = sorted(n for n in self.storage.objects if n.startswith(arguments.get("prefix", "")) and n > after)
            sizes = {n: f"<LastModified>{as_s3(self.storage.objects[n][1])}</LastModified><Size>{len(self.storage.objects[n][0])}</Size>" for n in names}
        most = min(int(arguments.get("max-keys", 1000)), 1000)
        items = "".join(f"<Contents><Key>{escape(n)}</Key>{sizes[n]}<Owner><ID>x</ID></Owner></Contents>" for n in names[:most])
        truncated = "true" if len(names) > most else "false"
        self.result = (200, ('<?xml version="1.0" encoding="UTF-8"?>\n<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">'
                             f"<Name>{self.storage.bucket}</Name><IsTruncated>{truncated}</IsTruncated>{items}</ListBucketResult>").encode(), {})

    def handle_any(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path == "/_control":
            self.answer(200, json.dumps(self.control(json.loads(body or b"{}"))).encode())
            return
        with self.storage.lock:
            ranged = f" {self.headers['Range']}" if "Range" in self.headers else ""
            self.storage.requests.append(f"{self.command} {self.path}{ranged}")
            fault = self.storage.faults.pop(0) if self.storage.faults else ""
        self.result = (500, b"", {})
        try:
            if fault == "refuse":
                self.close_connection = True
                return
            if fault.isdigit():
                raise Refused(int(fault), "SlowDown" if fault == "503" else "InternalError")
            if fault == "hang":
                time.sleep(2)
            self.storage.before(self.command, self.path)
            self.act(body)
        except Refused as why:
            text = f"<?xml version='1.0'?><Error><Code>{why.code}</Code><Message>{escape(why.text)}</Message></Error>".encode()
            self.result = (why.status, text, {"Content-Length": str(len(text)), **self.error_headers(why)})
        if fault == "lost":
            self.close_connection = True
            return
        self.answer(*self.result, fault=fault)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = handle_any


class Server(http.server.ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 64

    def handle_error(self, *_: Any) -> None:
        """Clients that go away are part of the tests."""


def serve(handler: type[Handler], bucket: str = "backups", port: int = 0, host: str = "127.0.0.1") -> Server:
    """A server in a thread of this process; its port is server_port, its storage `storage`."""
    storage = Storage(bucket, dict(handler.KEYS))
    server = Server((host, port), type("BoundHandler", (handler,), {"storage": storage}))
    server.storage = storage  # type: ignore[attr-defined]
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def main(handler: type[Handler], description: str) -> None:
    parser = argparse.ArgumentParser(description=description, epilog="Prints its port; ends with its standard input.")
    parser.add_argument("--bucket", default="backups")
    parser.add_argument("--port", type=int, default=0)
    options = parser.parse_args()
    server = serve(handler, options.bucket, options.port)
    print(server.server_port, flush=True)
    sys.stdin.read()
