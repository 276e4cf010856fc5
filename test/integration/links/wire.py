"""What the network between members sees, for any engine.

    tap = Tap(cluster.ports.take(), server_port)    # advertise tap.port in place of the server's
    tap.saw(b"marker")                              # in either direction of any connection so far
    tap.intercept(meddle)                           # cuts all connections; new ones go through meddle(client, server)
    tap.close()
"""
import contextlib
import os
import pathlib
import select
import socket
import ssl
import subprocess
import tempfile
import threading
import time

import pki

KEYS = {"ecdsa": ("ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"), "ed25519": ("ed25519",), "rsa-pss": ("rsa:2048", "-sigopt", "rsa_padding_mode:pss")}


class Tap:
    """A TCP relay on the loopback that records what passes."""

    def __init__(self, port, target, host="127.0.0.1"):
        self.port, self.target = port, target
        self.meddle, self.generation, self.recorded = None, 0, []
        self.listener = socket.create_server((host, port))
        threading.Thread(target=self._accept, daemon=True).start()

    def saw(self, text):
        return any(text in data for data in list(self.recorded))

    def size(self):
        return sum(map(len, list(self.recorded)))

    def intercept(self, meddle):
        """`meddle` returns the two sockets to relay between; None: the bytes pass as they are."""
        self.meddle = meddle
        self.generation += 1

    def close(self):
        self.generation += 1
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self.listener.accept()[0],), daemon=True).start()

    def _serve(self, client):
        generation, meddle = self.generation, self.meddle
        with contextlib.suppress(OSError), client, socket.create_connection(("127.0.0.1", self.target)) as server:
            for side in (client, server):
                side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            near, far = meddle(client, server) if meddle else (client, server)
            with near, far:
                self._relay(near, far, generation)

    def _relay(self, near, far, generation):
        ways = {near: (far, bytearray()), far: (near, bytearray())}
        self.recorded += [record for _, record in ways.values()]
        while generation == self.generation:
            for source in select.select(list(ways), [], [], 0.1)[0]:
                data = source.recv(1 << 18)
                if not data:
                    return
                sink, record = ways[source]
                record += data
                sink.sendall(data)


def self_signed(dns, kind="ecdsa"):
    """The files of a pki.Secret, with a certificate that is its own CA."""
    with tempfile.TemporaryDirectory() as folder:
        cert, key = pathlib.Path(folder, "crt"), pathlib.Path(folder, "key")
        pki.run("req", "-x509", "-newkey", *KEYS[kind], "-nodes", "-subj", f"/CN={kind}", "-addext", f"subjectAltName=DNS:{dns}", "-days", "90",
                "-keyout", key, "-out", cert)
        return {"ca.crt": cert.read_text(), "tls.crt": cert.read_text(), "tls.key": key.read_text()}


def authority(folder, name):
    """It lasts so long that `status` does not warn."""
    out = pki.Authority(os.path.join(folder, name), name)
    pki.run("req", "-x509", "-new", "-key", out.key, "-subj", f"/CN={name}", "-days", "365", *pki.CA_USAGE, "-out", out.cert)
    return out


def intermediate(folder, name):
    """An issuing CA below a root that nobody else gets."""
    root, out = authority(folder, name + " root"), authority(folder, name)
    pki.run("req", "-x509", "-new", "-key", out.key, "-subj", f"/CN={name}", "-days", "365", *pki.CA_USAGE, "-CA", root.cert, "-CAkey", root.key, "-out", out.cert)
    return out


def issue(ca, names, usage="serverAuth,clientAuth", seconds=90 * 86400, kind="ecdsa"):
    """The files of a pki.Secret."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        (folder / "index").touch()
        (folder / "conf").write_text(f"[ca]\ndefault_ca=c\n[c]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\ndefault_md=sha256\npolicy=p\nx509_extensions=x\n"
                                     f"[p]\ncommonName=supplied\n[x]\nsubjectAltName={names}\nextendedKeyUsage={usage}\n")
        end = time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + seconds))
        for words in (["req", "-newkey", *KEYS[kind], *"-nodes -subj /CN=member -keyout tls.key -out csr".split()],
                      [*"ca -batch -notext -config conf -in csr -out tls.crt -enddate".split(), end, "-cert", ca.cert, "-keyfile", ca.key]):
            subprocess.run(["/usr/bin/openssl", *words], cwd=folder, check=True, capture_output=True, timeout=30)
        return {"ca.crt": pathlib.Path(ca.cert).read_text(), **{n: (folder / n).read_text() for n in ("tls.crt", "tls.key")}}


def ending_tls(files):
    """For Tap.intercept: a proxy that shows the certificate in `files`, and has a TLS connection of its own to the server."""
    front, back = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    back.check_hostname, back.verify_mode = False, ssl.CERT_NONE
    back.maximum_version = ssl.TLSVersion.TLSv1_2  # later ones send records without data, on which the relay would block
    with tempfile.TemporaryDirectory() as folder:
        pair = os.path.join(folder, "pair")
        pathlib.Path(pair).write_text(files["tls.crt"] + files["tls.key"])
        front.load_cert_chain(pair)
    return lambda client, server: (front.wrap_socket(client, server_side=True), back.wrap_socket(server))
