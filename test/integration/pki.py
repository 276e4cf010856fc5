"""Certificates for whole clusters, made by the openssl program."""
import os
import socket
import ssl
import subprocess

CA_USAGE = ("-addext", "keyUsage=critical,keyCertSign,cRLSign")  # Python's default context refuses a CA without it


def run(*argv):
    subprocess.run(["/usr/bin/openssl", *argv], check=True, capture_output=True, timeout=30)


class Authority:
    def __init__(self, folder, name):
        self.folder, self.name = folder, name
        os.makedirs(folder, exist_ok=True)
        self.key, self.cert = os.path.join(folder, name + ".key"), os.path.join(folder, name + ".crt")
        run("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", self.key)
        run("req", "-x509", "-new", "-key", self.key, "-subj", f"/CN={name}", "-days", "30", *CA_USAGE, "-out", self.cert)

    def issue(self, to, common_name, dns, days=1):
        """tls.key, tls.crt and ca.crt in the folder `to`, each replaced at once."""
        os.makedirs(to, exist_ok=True)
        part = {n: os.path.join(self.folder, f"{common_name}.{n}") for n in ("key", "csr", "crt", "ext")}
        with open(part["ext"], "w", encoding="utf-8") as f:
            f.write(f"subjectAltName=DNS:{dns}\nextendedKeyUsage=serverAuth,clientAuth\n")
        run("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", part["key"])
        run("req", "-new", "-key", part["key"], "-subj", f"/CN={common_name}", "-out", part["csr"])
        run("x509", "-req", "-in", part["csr"], "-CA", self.cert, "-CAkey", self.key, "-CAcreateserial", "-days", str(days),
            "-extfile", part["ext"], "-out", part["crt"])
        with open(self.cert, encoding="utf-8") as f:
            authority = f.read()
        with open(part["crt"], encoding="utf-8") as f:
            certificate = f.read()
        with open(part["key"], encoding="utf-8") as f:
            key = f.read()
        return {"ca.crt": authority, "tls.crt": certificate, "tls.key": key}


def expired_secret(folder, own):
    """A server's certificate whose time is over, mounted as in a pod."""
    secret = Secret(os.path.join(folder, "server-tls"), own)
    secret.write(Authority(os.path.join(folder, "server-ca"), "server-ca").issue(folder, "server", "localhost", days=0))
    return secret


def served(port, request=b""):
    """The certificate (PEM) of a local server. `request` asks it for TLS."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with socket.create_connection(("127.0.0.1", port), 20) as plain:
        if request:
            plain.sendall(request)
            plain.recv(1)
        with context.wrap_socket(plain) as secured:
            return ssl.DER_cert_to_PEM_cert(secured.getpeercert(True))


def renewed(folder):
    """The files that replace those of expired_secret."""
    return Authority(os.path.join(folder, "next-ca"), "next-ca").issue(folder, "server", "localhost", days=90)


class Secret:
    """A folder as the kubelet mounts a Secret: names are links into ..data, which is a link that is swapped."""
    def __init__(self, folder, own):
        self.folder, self.own, self.version = folder, own, 0
        os.makedirs(folder, mode=0o700)
        own(folder)

    def path(self, name):
        return os.path.join(self.folder, name)

    def write(self, files):
        self.version += 1
        real = f"..{self.version}"
        os.mkdir(self.path(real), 0o700)
        self.own(self.path(real))
        for name, text in files.items():
            path = os.path.join(self.path(real), name)
            with open(path, "w", encoding="utf-8") as f:
                f.write(text)
            os.chmod(path, 0o600)
            self.own(path)
        os.symlink(real, self.path("..new"))
        os.rename(self.path("..new"), self.path("..data"))
        for name in files:
            if not os.path.islink(self.path(name)):
                os.symlink(os.path.join("..data", name), self.path(name))

    def is_served(self, port, request=b""):
        with open(self.path("tls.crt"), encoding="utf-8") as f:
            return f.read().startswith(served(port, request))  # its chain may follow

    def config(self):
        return {"ca": self.path("ca.crt"), "cert": self.path("tls.crt"), "key": self.path("tls.key")}
