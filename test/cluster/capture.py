"""Records what the pods of a bed send to each other, on the bed's own switch. Pods of one node do not pass it."""
import collections
import ipaddress
import socket
import struct
import threading

import shell
from bed import Bed

ETH_P_ALL, SO_RCVBUFFORCE, SOL_PACKET, PACKET_STATISTICS = 3, 33, 263, 6


class Capture:
    def __init__(self, bed: Bed) -> None:
        self.pods = [ipaddress.ip_network(node.pods) for node in bed.layout.nodes]
        self.flows: dict[bytes, bytearray] = collections.defaultdict(bytearray)
        with shell.inside(bed.layout.switch):
            self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETH_P_ALL))
        self.socket.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 512 << 20)
        self.socket.settimeout(0.2)
        self.ending = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self) -> None:
        while not self.ending.is_set():
            try:
                packet, (_, protocol, direction, *_) = self.socket.recvfrom(1 << 17)
            except TimeoutError:
                continue
            if protocol != 0x0800 or direction == socket.PACKET_OUTGOING or packet[9] != socket.IPPROTO_TCP:
                continue
            if all(any(ipaddress.ip_address(packet[at:at + 4]) in pods for pods in self.pods) for at in (12, 16)):
                segment = packet[(packet[0] & 15) * 4:]
                self.flows[packet[12:20] + segment[:4]] += segment[(segment[12] >> 4) * 4:]

    def ports_with(self, text: str) -> list[tuple[int, ...]]:
        """Source and destination of each connection that carried it."""
        return [struct.unpack("!HH", flow[8:]) for flow, data in list(self.flows.items()) if text.encode() in data]

    def size(self) -> int:
        return sum(map(len, list(self.flows.values())))

    def dropped(self) -> int:
        return int(struct.unpack("II", self.socket.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8))[1])

    def close(self) -> None:
        self.ending.set()
        self.thread.join(10)
        self.socket.close()
