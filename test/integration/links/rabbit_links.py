"""Brokers in networks of their own, with a capture of their packets, for test_rabbitmq.py."""
import contextlib
import os
import pathlib
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest

import pika

import pki
import procs
from links.wire import KEYS
from networks import inside, libc
from rabbit_beside import AGENT
from rabbit_net import PEER, NetAgents
from rabbit_servers import wait, wait_well

BOUND = 180
ETH_P_ALL = 3
CLONE_NEWNS = 0x20000


class Capture:
    """All that passes a member's network card."""

    def __init__(self, pod):
        self.packets, self.ends = [], threading.Event()
        with inside(pod.holder):
            self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
            self.socket.bind(("eth0", 0))
        self.socket.settimeout(0.2)
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        with self.socket:
            while not self.ends.is_set():
                with contextlib.suppress(TimeoutError):
                    self.packets.append(self.socket.recv(1 << 17))

    def saw(self, text):
        return any(text.encode() in packet for packet in list(self.packets))


def context(protocol, files=None):
    """Shows these files' certificate, and verifies nothing."""
    out = ssl.SSLContext(protocol)
    out.check_hostname, out.verify_mode = False, ssl.CERT_NONE
    if files:
        with tempfile.NamedTemporaryFile("w") as pair:
            pair.write(files["tls.crt"] + files["tls.key"])
            pair.flush()
            out.load_cert_chain(pair.name)
    return out


class StandIn:
    """Listens in the place of a stopped broker, with `tls` or in plain text, and counts the handshakes that succeed."""

    def __init__(self, pod):
        self.tls, self.accepted = None, 0
        name = pod.node.name.split("@")[0].encode()
        alive = b"x" + pod.node.dist_port.to_bytes(2, "big") + bytes([77, 0, 0, 6, 0, 5, 0, len(name)]) + name + bytes(2)
        with inside(pod.holder):
            self.listener = socket.create_server((pod.address, pod.node.dist_port))
            self.epmd = socket.create_connection(("127.0.0.1", pod.servers.epmd_port), 20)
        self.epmd.sendall(len(alive).to_bytes(2, "big") + alive)
        assert self.epmd.recv(6)[1] == 0, "epmd still has the broker's name"
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self):
        with contextlib.suppress(OSError):
            while True:
                with self.listener.accept()[0] as client, contextlib.suppress(OSError):
                    client.settimeout(5)
                    if self.tls:
                        self.tls.wrap_socket(client, server_side=True).close()
                        self.accepted += 1

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
        self.epmd.close()


@unittest.skipUnless(os.geteuid() == 0, "networks need root")
class BrokersCase(unittest.TestCase):
    def make(self, count=3):
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        self.addCleanup(scratch.close)
        self.agents = NetAgents(scratch, count=count, term_wait=0)
        self.addCleanup(self.agents.close)
        self.pods = self.agents.pods
        for pod in self.pods:
            pod.node.port = 5672
            pod.add_user_at_boot()
        return self.pods

    def start(self):
        self.agents.start()
        self.agents.wait_healthy(BOUND)

    def capture(self, pod):
        capture = Capture(pod)
        self.addCleanup(capture.ends.set)
        return capture

    def use_hosts(self, text):
        """As /etc/hosts of this thread and what it starts, in a mount namespace of their own."""
        self.assertEqual(libc.unshare(CLONE_NEWNS), 0)
        for words in (["--make-rprivate", "/"], ["--bind", self.pods[0].write("hosts", text, 0o644), "/etc/hosts"]):
            subprocess.run(["mount", *words], check=True, timeout=20)
        self.addCleanup(subprocess.run, ["umount", "--lazy", "/etc/hosts"], check=True, timeout=20)

    def issue(self, name=PEER, usage="serverAuth,clientAuth", kind="ecdsa", seconds=90 * 86400):
        ca = self.agents.authority
        with tempfile.TemporaryDirectory() as folder:
            cert, key, request, conf, index = (pathlib.Path(folder, n) for n in ("crt", "key", "csr", "conf", "index"))
            index.touch()
            conf.write_text(f"[own]\ndatabase={index}\nserial={folder}/serial\npolicy=names\n[names]\ncommonName=supplied\n"
                            f"[leaf]\nsubjectAltName=DNS:{name}\nextendedKeyUsage={usage}\n")
            since, until = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + offset)) for offset in (-86400, seconds))
            pki.run("req", "-newkey", *KEYS[kind], "-nodes", "-subj", "/CN=broker", "-keyout", key, "-out", request)
            pki.run("ca", "-batch", "-notext", "-config", conf, "-name", "own", "-extensions", "leaf", "-rand_serial", "-md", "sha256", "-outdir", folder,
                    "-cert", ca.cert, "-keyfile", ca.key, "-startdate", since, "-enddate", until, "-in", request, "-out", cert)
            return {"ca.crt": pathlib.Path(ca.cert).read_text(), "tls.crt": cert.read_text(), "tls.key": key.read_text()}

    def mainstay(self, *words, pod=None):
        pod = pod or self.pods[0]
        with inside(pod.holder):
            done = subprocess.run([AGENT, *words], env={"MAINSTAY_CONFIG": pod.config_file, "HOME": pod.home}, stdin=subprocess.DEVNULL,
                                  capture_output=True, text=True, timeout=120, check=False)
        return done.returncode, " ".join((done.stdout + done.stderr).split())

    def until_says(self, text, *words, pod=None):
        def lacks():
            said = self.mainstay(*words, pod=pod)[1]
            return "" if text in said else said or "nothing"
        wait_well(f"mainstay {words} says {text}", lacks, BOUND, self.pods)

    def wait_links(self, word):
        self.agents.wait_healthy(BOUND)
        self.until_says(f"Links {word} to {', '.join(p.name for p in self.pods)}", "status")

    def wait_problem(self, pod, problem, text="", there=True):
        def differs():
            found = pod.status().get("problems", [])
            return "" if any(p["id"] == problem and text in p["text"] for p in found) == there else str(found)
        wait_well(f"{problem} with {text!r} is {'listed' if there else 'gone'}", differs, BOUND, [pod])

    @staticmethod
    def restart_agent(pod):
        pod.agent.kill()
        pod.start_agent()

    @staticmethod
    def stop(pod):
        pod.agent.kill()
        pod.shim.terminate(90)

    @staticmethod
    def publish(pod, kind, marker):
        """Through the member's loopback, so that only replication can show the marker to the network."""
        def confirmed():
            with inside(pod.holder), contextlib.suppress(pika.exceptions.AMQPError), \
                    pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1")) as connection:
                channel = connection.channel()
                channel.queue_declare(marker, durable=True, arguments={"x-queue-type": kind, "x-queue-leader-locator": "client-local"})
                channel.confirm_delivery()
                for _ in range(20):
                    channel.basic_publish("", marker, f"body of {marker}", pika.BasicProperties(delivery_mode=2), mandatory=True)
                return True
        done = []  # pika would wait for a confirm without end
        threading.Thread(target=lambda: done.append(wait("a confirm", confirmed, BOUND, 1)), daemon=True).start()
        wait_well(f"the {kind} confirms", lambda: "" if done else "no confirm", BOUND, [pod])
