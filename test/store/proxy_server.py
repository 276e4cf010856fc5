#!/usr/bin/env python3
"""An HTTP proxy for tests (fake_storage.py). It knows CONNECT only, and only to 127.0.0.1 at `options`: {"ports": [...]}.

One more fault: "garbage", an answer that is not HTTP.
"""
import select
import socket

import fake_storage
from fake_storage import Refused


class Handler(fake_storage.Handler):
    do_CONNECT = fake_storage.Handler.handle_any

    def act(self, body: bytes) -> None:
        allowed = [f"127.0.0.1:{port}" for port in self.storage.options.get("ports", [])]
        if self.command != "CONNECT" or self.path not in allowed or self.headers.get("Host") != self.path:
            raise Refused(403, "Forbidden")
        self.result = (200, b"", {})

    def answer(self, status: int, body: bytes = b"", headers: dict[str, str] | None = None, fault: str = "") -> None:
        if self.command != "CONNECT" or status != 200:
            super().answer(status, body, headers, fault)
            return
        self.close_connection = True
        if fault == "garbage":
            self.wfile.write(b"SSH-2.0-OpenSSH\r\n\r\n")
            return
        with socket.create_connection(("127.0.0.1", int(self.path.partition(":")[2])), timeout=20) as server:
            self.wfile.write(b"HTTP/1.0 200 Connection established\r\n\r\n")
            other = {server: self.request, self.request: server}
            while ready := select.select(list(other), [], [], 60)[0]:
                data = ready[0].recv(65536)
                if not data:
                    return
                other[ready[0]].sendall(data)


if __name__ == "__main__":
    fake_storage.main(Handler, "An HTTP proxy for tests, on loopback.")
