"""A storage that answers late: MinIO behind a relay on loopback, which holds back each request."""
import contextlib
import fcntl
import os
import pathlib
import socket
import threading
import time
from typing import Callable

from backup_server import TlsMinio

STEP = 1 << 20
splice: Callable[[int, int, int], int] = getattr(os, "splice")  # mypy does not know it


def forward(source: socket.socket, to: socket.socket, before: Callable[[], None]) -> None:
    """Until the source ends. The bytes stay in the kernel, so the relay takes little CPU from what is measured."""
    out, into = os.pipe()
    with contextlib.suppress(OSError):  # a client may leave at any time
        fcntl.fcntl(into, fcntl.F_SETPIPE_SZ, STEP)
        while size := splice(source.fileno(), into, STEP):
            before()
            while size:
                size -= splice(out, to.fileno(), size)
    with contextlib.suppress(OSError):
        to.shutdown(socket.SHUT_RDWR)
    os.close(out)
    os.close(into)


class FarMinio(TlsMinio):
    """Once it has started, `port` is the relay's. That cannot read TLS: a request is what a client sends after an answer, so a handshake is late too."""
    port: int

    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__(folder)
        self.delay = 0.0  # seconds
        self.listener = socket.create_server(("127.0.0.1", 0))

    def start(self) -> None:
        super().start()
        threading.Thread(target=self.accept, args=(self.port,), daemon=True).start()
        self.port = self.listener.getsockname()[1]

    def stop(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
        super().stop()

    def accept(self, port: int) -> None:
        with contextlib.suppress(OSError):  # stop() ends it so
            while True:
                threading.Thread(target=self.relay, args=(self.listener.accept()[0], port), daemon=True).start()

    def relay(self, client: socket.socket, port: int) -> None:
        answered = threading.Event()
        answered.set()

        def hold() -> None:
            if answered.is_set():
                time.sleep(self.delay)
                answered.clear()
        with client, socket.create_connection(("127.0.0.1", port)) as server:
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            answers = threading.Thread(target=forward, args=(server, client, answered.set), daemon=True)
            answers.start()
            forward(client, server, hold)
            answers.join()
