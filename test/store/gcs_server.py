#!/usr/bin/env python3
"""Google Cloud Storage's XML API and its token service for tests, after their documentation (fake_storage.py).

POST /token exchanges a signed claim of a service account for a bearer token. `keys` are {"email": public key in PEM}; the signature is checked by
openssl(1). The time of a claim may be 5 minutes off. {"revoke": true} ends all tokens. /exchange takes the token of a pod,
/v1/backups:generateAccessToken gives one of a service account for it, /computeMetadata/ is a machine's.
"""
import base64
import hashlib
import json
import secrets
import subprocess
import tempfile
import urllib.parse
from typing import Any

import fake_storage
from fake_storage import Refused

SCOPES = {f"https://www.googleapis.com/auth/devstorage.{right}" for right in ("read_write", "full_control")}


def decoded(text: str) -> bytes:
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


def signed_by(pem: str, text: str, signature: bytes) -> bool:
    with tempfile.NamedTemporaryFile() as key, tempfile.NamedTemporaryFile() as sig:
        key.write(pem.encode())
        key.flush()
        sig.write(signature)
        sig.flush()
        return subprocess.run(["/usr/bin/openssl", "dgst", "-sha256", "-verify", key.name, "-signature", sig.name], input=text.encode(), check=False,
                              capture_output=True, timeout=20).returncode == 0


class Handler(fake_storage.Handler):
    tokens: dict[str, float] = {}

    def token(self, body: bytes) -> None:
        """RFC 7523: every refusal is a 400 with JSON."""
        form = dict(urllib.parse.parse_qsl(body.decode()))
        problem = ""
        if form.get("grant_type") != "urn:ietf:params:oauth:grant-type:jwt-bearer":
            problem = "unsupported_grant_type"
        head, claims, signature = form.get("assertion", "..").split(".")
        claim = json.loads(decoded(claims) or b"{}")
        pem = self.storage.keys.get(claim.get("iss", ""))
        if not problem and (json.loads(decoded(head))["alg"] != "RS256" or pem is None or not signed_by(pem, f"{head}.{claims}", decoded(signature))):
            problem = "Invalid JWT Signature."
        elif not problem and not (claim["iat"] - 300 < self.storage.now() < claim["exp"] <= claim["iat"] + 3600):
            problem = "Invalid JWT: Token must be a short-lived token (60 minutes) and in a reasonable timeframe."
        elif not problem and (claim["scope"] not in SCOPES or not claim["aud"].endswith("/token")):
            problem = "invalid_scope"
        if problem:
            self.result = (400, json.dumps({"error": "invalid_grant", "error_description": problem}).encode(), {})
            return
        self.new_token()

    def new_token(self, name: str = "access_token") -> None:
        token, life = "ya29." + secrets.token_urlsafe(200), self.storage.identity["life"]
        self.tokens[token] = self.storage.now() + life
        if name == "accessToken":
            self.result = (200, json.dumps({name: token, "expireTime": self.storage.end()}).encode(), {})
        else:
            self.result = (200, json.dumps({name: token, "expires_in": life, "token_type": "Bearer"}).encode(), {})

    def exchange(self, body: bytes) -> None:
        """RFC 8693, for the token of a pod."""
        form = dict(urllib.parse.parse_qsl(body.decode()))
        if form.get("grant_type") != "urn:ietf:params:oauth:grant-type:token-exchange" or form.get("audience") != "//iam.googleapis.com/pool/provider":
            self.result = (400, b'{"error": "invalid_request"}', {})
        elif form.get("subject_token") != self.storage.identity["token"]:
            self.result = (400, b'{"error": "invalid_grant", "error_description": "The ID Token is stale to sign-in."}', {})
        else:
            self.new_token()

    def impersonate(self, body: bytes) -> None:
        bearer = self.headers.get("Authorization", "").removeprefix("Bearer ")
        if self.tokens.get(bearer, 0) < self.storage.now() or not set(json.loads(body)["scope"]) <= SCOPES:
            raise Refused(403, "PERMISSION_DENIED")
        self.new_token("accessToken")

    def metadata(self) -> None:
        if self.headers.get("Metadata-Flavor") != "Google":
            raise Refused(403, "Forbidden")
        if not self.storage.identity["machine"]:
            raise Refused(404, "NotFound")
        self.new_token()

    def put(self, name: str, body: bytes) -> None:
        storage = self.storage
        md5 = hashlib.md5(body)
        if self.headers.get("Content-MD5") != base64.b64encode(md5.digest()).decode():
            raise Refused(400, "BadDigest")
        with storage.lock:
            if name in storage.objects and self.headers.get("x-goog-if-generation-match") == "0" and not storage.ignore_conditions:
                raise Refused(412, "PreconditionFailed")
            kept = {n.lower(): v for n, v in self.headers.items() if n.lower().startswith("x-goog-meta-")}
            storage.objects[name] = (body, {"ETag": f'"{md5.hexdigest()}"', "Last-Modified": self.date_time_string(), **kept})
        self.result = (200, b"", {"ETag": f'"{md5.hexdigest()}"'})

    def control(self, wanted: dict[str, Any]) -> dict[str, Any]:
        if wanted.get("revoke"):
            self.tokens.clear()
        return super().control(wanted)

    def act(self, body: bytes) -> None:
        path, _, query = self.path.partition("?")
        services = {"/token": self.token, "/exchange": self.exchange, "/v1/backups:generateAccessToken": self.impersonate,
                    "/computeMetadata/v1/instance/service-accounts/default/token": lambda _: self.metadata()}
        if path in services:
            services[path](body)
            return
        token = self.headers.get("Authorization", "").removeprefix("Bearer ")
        if self.tokens.get(token, 0) < self.storage.now():
            raise Refused(401, "AuthenticationRequired")
        bucket, _, name = urllib.parse.unquote(path)[1:].partition("/")
        if bucket != self.storage.bucket:
            raise Refused(404, "NoSuchBucket")
        if self.command == "PUT":
            self.put(name, body)
        elif self.command == "DELETE":
            self.delete(name)
        elif name:
            self.read(name)
        else:
            arguments = dict(urllib.parse.parse_qsl(query, keep_blank_values=True))
            marker = arguments.get("marker", "")  # a name, or what the page before said
            after, token = ("", marker) if marker.startswith("2!") else (marker, "")
            self.list_bucket(arguments, after, token, "NextMarker")


if __name__ == "__main__":
    fake_storage.main(Handler, "Google Cloud Storage for tests, on loopback, in memory.")
