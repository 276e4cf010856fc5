"""A server's Secret as each of cert-manager's issuers fills it."""
import pathlib

import pki

RSA = ("genrsa", "-traditional", "2048")  # cert-manager's default key, in PKCS#1
ECDSA = ("ecparam", "-name", "prime256v1", "-genkey", "-noout")  # the charts'
BOTH_USAGES = "serverAuth,clientAuth"


class Issuer:
    """`kind` is a key of KINDS."""

    def __init__(self, kind, folder, dns):
        self.kind, self.folder, self.dns = kind, pathlib.Path(folder), dns
        self.folder.mkdir()
        authority = "basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign"
        self.root = self.sign("root", RSA, "/CN=root", authority, by="root")
        self.intermediate = self.sign("intermediate", RSA, "/CN=intermediate", authority, by="root")

    def sign(self, name, key, subject, extensions, by):
        own, signer = (str(self.folder / part) for part in (name, by))
        pathlib.Path(f"{own}.ext").write_text(extensions, encoding="ascii")
        pki.run(key[0], "-out", f"{own}.key", *key[1:])
        pki.run("req", "-new", "-key", f"{own}.key", "-subj", subject, "-out", f"{own}.csr")
        signing = ("-key", f"{own}.key") if by == name else ("-CA", f"{signer}.crt", "-CAkey", f"{signer}.key")
        pki.run("x509", "-req", "-in", f"{own}.csr", *signing, "-days", "90", "-extfile", f"{own}.ext", "-out", f"{own}.crt")
        return pathlib.Path(f"{own}.crt").read_text(encoding="ascii")

    def leaf(self, key, subject, by, usages=BOTH_USAGES):
        extensions = f"basicConstraints=critical,CA:FALSE\nkeyUsage=critical,digitalSignature,keyEncipherment\nextendedKeyUsage={usages}\nsubjectAltName=DNS:{self.dns}"
        return self.sign("leaf", key, subject, extensions, by)

    def self_signed(self):
        """So each renewal changes the CA too."""
        certificate = self.leaf(ECDSA, "/O=Mainstay", by="leaf")
        return {"tls.crt": certificate, "ca.crt": certificate}

    def ca(self):
        return {"tls.crt": self.leaf(ECDSA, "/O=Mainstay", by="root"), "ca.crt": self.root}

    def intermediate_ca(self):
        """Its own Secret lacks the root."""
        return {"tls.crt": self.leaf(ECDSA, "/O=Mainstay", by="intermediate") + self.intermediate, "ca.crt": self.intermediate}

    def vault(self):
        """Also Venafi's."""
        return {"tls.crt": self.leaf(RSA, f"/CN={self.dns}", by="intermediate") + self.intermediate, "ca.crt": self.root}

    def acme(self):
        return {"tls.crt": self.leaf(RSA, f"/CN={self.dns}", by="intermediate", usages="serverAuth") + self.intermediate}

    KINDS = {"SelfSigned": self_signed, "CA": ca, "intermediate CA": intermediate_ca, "Vault": vault, "ACME": acme}

    def issue(self):
        return {**self.KINDS[self.kind](self), "tls.key": (self.folder / "leaf.key").read_text(encoding="ascii")}
