"""What the storages for tests have in common (s3_server.py, azure_server.py, gcs_server.py): on loopback, in memory, and as bad as a test wants.

POST /_control takes JSON, unsigned:
  keys               of the API                 the credentials that are good from now on
  ignore_conditions  true                       overwrites and says that all is well, as Garage does
  clock_offset       seconds                    its clock less the real one
  faults             ["503", "lost", ...]       one for each of the next requests: an HTTP code; "lost": done, never answered; "hang": silence until the
                                                client leaves; "cut": half of the body; "flip": a wrong byte in it; "refuse": closed at once; "": none;
                                                "400 Throttling": with that error; "drop": closed in the middle of the request's body
  reject_conditions  501                        its answer to every PUT with a condition
  tls                "PEM"                      a certificate and its key: the same port also speaks TLS
  handshakes         ["close", "reset", ...]    one for each of the next TLS handshakes; "alert": an internal error
  fill               {"prefix": "a/", "count": 9}   empty objects a/00000, a/00001, ...
  empty_pages        3                          before each page of a listing so many without entries, as among delete markers
  tokens             "none", "same"             a listing does not tell where its next page begins, or never gets on
  options            {...}                      of one API
  forget             true                       an empty bucket
  identity           {"token": "...", ...}      of the services for credentials that the server also plays: "token" is the pod's that they accept,
                                                "life" for how many seconds theirs are good, "machine": false: it has no identity
and answers {"requests": [...], "objects": {name: size}}, of at most 1000 objects.
"""
import argparse
import base64
import email.utils
import http.server
import itertools
import json
import select
import socket
import ssl
import struct
import sys
import tempfile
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
        self.reject_conditions = 0
        self.tls: ssl.SSLContext | None = None
        self.handshakes: list[str] = []
        self.empty_pages = 0
        self.tokens = ""
        self.options: dict[str, Any] = {}
        self.clock_offset = 0.0
        self.before: Callable[[str, str], None] = lambda _verb, _path: None  # of a test in this process: may wait, or raise Refused
        self.identity: dict[str, Any] = {"token": "token-of-the-pod", "life": 3600, "machine": True}

    def control(self, wanted: dict[str, Any]) -> dict[str, Any]:
        with self.lock:
            for name in ("keys", "ignore_conditions", "reject_conditions", "handshakes", "empty_pages", "tokens", "options", "clock_offset", "faults"):
                if name in wanted:
                    setattr(self, name, wanted[name])
            self.identity.update(wanted.get("identity", {}))
            if wanted.get("forget"):
                self.objects.clear()
            if "tls" in wanted:
                self.tls = tls_context(wanted["tls"])
            for i in range(wanted.get("fill", {}).get("count", 0)):
                self.objects[f"{wanted['fill']['prefix']}{i:05}"] = (b"", {"Last-Modified": email.utils.formatdate(usegmt=True)})
            seen, self.requests = self.requests, []
            return {"requests": seen, "objects": {name: len(body) for name, (body, _) in itertools.islice(self.objects.items(), 1000)}}

    def page(self, names: list[str], token: str, most: int, after: str = "") -> tuple[list[str], bool, str]:
        """Of sorted names: those of the page that `token` stands for, whether more follow, and the next token."""
        empty, _, after = base64.b64decode(token.removeprefix("2!")).decode().partition(" ") if token else ("0", "", after)
        names = [name for name in names if name > after]
        shown: list[str]
        if self.tokens == "same":
            shown, following = [], "0 "
        elif int(empty) < self.empty_pages:
            shown, following = [], f"{int(empty) + 1} {after}"
        else:
            shown, following = names[:most], f"0 {names[most - 1]}" if len(names) > most else ""
        return shown, bool(following), "2!" + base64.b64encode(following.encode()).decode() if following and self.tokens != "none" else ""

    def now(self) -> float:
        return time.time() + self.clock_offset

    def end(self) -> str:
        """When credentials end that are handed out now."""
        return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self.now() + self.identity["life"]))


def tls_context(pem: str) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with tempfile.NamedTemporaryFile("w") as file:
        file.write(pem)
        file.flush()
        context.load_cert_chain(file.name)
    return context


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
    disable_nagle_algorithm = True  # or each body waits 40 ms for the delayed ACK of its header
    storage: Storage
    KEYS: dict[str, str] = {}
    result: tuple[int, bytes, dict[str, str]]

    def setup(self) -> None:
        if self.storage.tls and self.request.recv(1, socket.MSG_PEEK) == b"\x16":
            with self.storage.lock:
                fault = self.storage.handshakes.pop(0) if self.storage.handshakes else ""
            if fault:
                self.break_handshake(fault)
            self.request = self.storage.tls.wrap_socket(self.request, server_side=True)
        super().setup()

    def break_handshake(self, fault: str) -> None:
        self.request.recv(65536)
        if fault == "alert":
            self.request.sendall(bytes([21, 3, 3, 0, 2, 2, 80]))
        if fault == "reset":
            self.request.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.request.close()
        raise ConnectionAbortedError(fault)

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

    def list_bucket(self, arguments: dict[str, str], after: str, token: str, element: str) -> None:
        """As S3 and Google answer. `element`: what the next token is called."""
        with self.storage.lock:
            objects = {n: o for n, o in self.storage.objects.items() if n.startswith(arguments.get("prefix", "")) and n > after}
        names, more, following = self.storage.page(sorted(objects), token, min(int(arguments.get("max-keys", 1000)), 1000), after)
        items = "".join(f"<Contents><Key>{escape(n)}</Key><LastModified>{as_s3(objects[n][1])}</LastModified><ETag>&quot;{'0' * 32}&quot;</ETag>"
                        f"<ChecksumAlgorithm>CRC64NVME</ChecksumAlgorithm><ChecksumType>FULL_OBJECT</ChecksumType><Size>{len(objects[n][0])}</Size>"
                        f"<Owner><ID>{'0' * 64}</ID></Owner><StorageClass>STANDARD</StorageClass></Contents>" for n in names)
        self.result = (200, ('<?xml version="1.0" encoding="UTF-8"?>\n<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">'
                             f"<Name>{self.storage.bucket}</Name>{f'<{element}>{following}</{element}>' if following else ''}"
                             f"<IsTruncated>{str(more).lower()}</IsTruncated>{items}</ListBucketResult>").encode(), {})

    def handle_any(self) -> None:
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length // 2)
        if self.path == "/_control":
            body += self.rfile.read(length - len(body))
            self.answer(200, json.dumps(self.control(json.loads(body or b"{}"))).encode())
            return
        with self.storage.lock:
            ranged = f" {self.headers['Range']}" if "Range" in self.headers else ""
            self.storage.requests.append(f"{self.command} {self.path}{ranged}")
            fault = self.storage.faults.pop(0) if self.storage.faults else ""
        if fault == "drop":
            self.close_connection = True
            return
        body += self.rfile.read(length - len(body))
        self.result = (500, b"", {})
        try:
            if fault == "refuse":
                self.close_connection = True
                return
            if fault[:3].isdigit():
                raise Refused(int(fault[:3]), fault[4:] or ("SlowDown" if fault == "503" else "InternalError"))
            if self.storage.reject_conditions and ("If-None-Match" in self.headers or "x-goog-if-generation-match" in self.headers):
                raise Refused(self.storage.reject_conditions, "NotImplemented")
            if fault == "hang":
                select.select([self.request], [], [], 60)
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
