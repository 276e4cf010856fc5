#!/usr/bin/env python3
"""An S3 storage for tests: as strict as the good ones, and as bad as a test wants (fake_storage.py).

It checks signature V4 with code of its own, the date (15 minutes), Content-MD5, SHA-256 and If-None-Match. Its keys are {"id": "secret"}.
POST / is the Security Token Service (AssumeRoleWithWebIdentity), /latest/ a machine's metadata service (version 2),
/v1/credentials the agent of EKS Pod Identity. `options`: {"policy": {header: value}}, which every PUT must have.
"""
import base64
import hashlib
import hmac
import json
import secrets
import time
import urllib.parse

import fake_storage
from fake_storage import Refused


class Handler(fake_storage.Handler):
    KEYS = {"test-id": "test-secret"}
    ROLE = "arn:aws:iam::123456789012:role/backups"
    sessions: dict[str, tuple[str, str, float]] = {}  # of keys that end: secret, session token, end

    def new_keys(self) -> dict[str, str]:
        keys = {"AccessKeyId": "ASIA" + secrets.token_hex(8).upper(), "SecretAccessKey": secrets.token_urlsafe(30), "Token": secrets.token_urlsafe(300),
                "Expiration": self.storage.end()}
        self.sessions[keys["AccessKeyId"]] = (keys["SecretAccessKey"], keys["Token"], self.storage.now() + self.storage.identity["life"])
        return keys

    def assume_role(self, body: bytes) -> None:
        form = dict(urllib.parse.parse_qsl(body.decode()))
        if (form.get("Action"), form.get("Version"), form.get("RoleArn")) != ("AssumeRoleWithWebIdentity", "2011-06-15", self.ROLE):
            raise Refused(403, "AccessDenied", "Not authorized to perform sts:AssumeRoleWithWebIdentity")
        if form.get("WebIdentityToken") != self.storage.identity["token"]:
            raise Refused(400, "InvalidIdentityToken", "Couldn't retrieve verification key")
        keys = self.new_keys()
        keys["SessionToken"] = keys.pop("Token")
        fields = "".join(f"<{name}>{value}</{name}>" for name, value in keys.items())
        self.result = (200, ('<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult>'
                             f"<Credentials>{fields}</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>").encode(), {})

    def pod_identity(self) -> None:
        if self.headers.get("Authorization") != self.storage.identity["token"]:
            raise Refused(400, "InvalidTokenException", "The token is not valid")
        self.result = (200, json.dumps({"AccountId": "123456789012", **self.new_keys()}).encode(), {})

    def metadata(self) -> None:
        folder = "/latest/meta-data/iam/security-credentials/"
        if self.command == "PUT" and self.path == "/latest/api/token" and "X-aws-ec2-metadata-token-ttl-seconds" in self.headers:
            self.result = (200, b"session-of-the-metadata-service==", {})
        elif self.headers.get("X-aws-ec2-metadata-token") != "session-of-the-metadata-service==":
            raise Refused(401, "Unauthorized")
        elif not self.storage.identity["machine"]:
            raise Refused(404, "NotFound")
        elif self.path == folder:
            self.result = (200, b"backups-role", {})
        elif self.path == folder + "backups-role":
            self.result = (200, json.dumps({"Code": "Success", "Type": "AWS-HMAC", **self.new_keys()}).encode(), {})
        else:
            raise Refused(404, "NotFound")

    def check_signature(self, path: str, query: str) -> None:
        given = self.headers.get("Authorization", "")
        if not given.startswith("AWS4-HMAC-SHA256 "):
            raise Refused(403, "AccessDenied", "no signature V4")
        parts = dict(part.strip().split("=", 1) for part in given.split(" ", 1)[1].split(","))
        key_id, day, region, service, last = parts["Credential"].split("/")
        secret = self.storage.keys.get(key_id)
        if key_id in self.sessions:
            secret, token, end = self.sessions[key_id]
            if self.headers.get("x-amz-security-token") != token:
                raise Refused(403, "InvalidToken")
            if end <= self.storage.now():
                raise Refused(400, "ExpiredToken")
        if secret is None:
            raise Refused(403, "InvalidAccessKeyId")
        when = self.headers["x-amz-date"]
        signed_at = time.mktime(time.strptime(when, "%Y%m%dT%H%M%SZ")) - time.timezone
        if abs(self.storage.now() - signed_at) > 900:
            raise Refused(403, "RequestTimeTooSkewed")
        names = parts["SignedHeaders"].split(";")
        if "host" not in names or any(name.lower().startswith("x-amz-") and name.lower() not in names for name in self.headers):
            raise Refused(403, "AccessDenied", "a header is not signed")
        arguments = sorted(urllib.parse.parse_qsl(query, keep_blank_values=True))
        canonical = "\n".join([
            self.command, urllib.parse.quote(path, safe="/-_.~"),
            "&".join(f"{urllib.parse.quote(n, safe='-_.~')}={urllib.parse.quote(v, safe='-_.~')}" for n, v in arguments),
            *(f"{name}:{' '.join(self.headers[name].split())}" for name in names), "", ";".join(names), self.headers["x-amz-content-sha256"]])
        key = ("AWS4" + secret).encode()
        for word in (day, region, service, last):
            key = hmac.new(key, word.encode(), hashlib.sha256).digest()
        text = "\n".join(["AWS4-HMAC-SHA256", when, f"{day}/{region}/{service}/{last}", hashlib.sha256(canonical.encode()).hexdigest()])
        if hmac.new(key, text.encode(), hashlib.sha256).hexdigest() != parts["Signature"]:
            raise Refused(403, "SignatureDoesNotMatch")

    def put(self, name: str, body: bytes) -> None:
        storage = self.storage
        if any(self.headers.get(header) != value for header, value in storage.options.get("policy", {}).items()):
            raise Refused(403, "AccessDenied", "explicit deny in a resource-based policy")
        payload = self.headers["x-amz-content-sha256"]
        if payload not in ("UNSIGNED-PAYLOAD", hashlib.sha256(body).hexdigest()):
            raise Refused(400, "XAmzContentSHA256Mismatch")
        md5 = hashlib.md5(body)
        if self.headers.get("Content-MD5") != base64.b64encode(md5.digest()).decode():
            raise Refused(400, "BadDigest" if self.headers.get("Content-MD5") else "InvalidRequest")
        with storage.lock:
            if name in storage.objects and self.headers.get("If-None-Match") == "*" and not storage.ignore_conditions:
                raise Refused(412, "PreconditionFailed")
            kept = {n.lower(): v for n, v in self.headers.items() if n.lower().startswith("x-amz-meta-")}
            storage.objects[name] = (body, {"ETag": f'"{md5.hexdigest()}"', "Last-Modified": self.date_time_string(), **kept})
        self.result = (200, b"", {"ETag": f'"{md5.hexdigest()}"'})

    def act(self, body: bytes) -> None:
        path, _, query = self.path.partition("?")
        if path == "/v1/credentials" and self.command == "GET":
            self.pod_identity()
            return
        if path.startswith("/latest/"):
            self.metadata()
            return
        if path == "/" and self.command == "POST":
            self.assume_role(body)
            return
        self.check_signature(urllib.parse.unquote(path), query)
        bucket, _, name = urllib.parse.unquote(path)[1:].partition("/")
        if bucket != self.storage.bucket:
            raise Refused(404, "NoSuchBucket")
        if self.command != "PUT" and "x-amz-server-side-encryption" in self.headers:
            raise Refused(400, "InvalidArgument", "x-amz-server-side-encryption header is not supported for this operation.")
        if self.command == "PUT":
            self.put(name, body)
        elif self.command == "DELETE":
            self.delete(name)
        elif name:
            self.read(name)
        else:
            arguments = dict(urllib.parse.parse_qsl(query, keep_blank_values=True))
            if arguments.get("list-type") != "2":
                raise Refused(400, "InvalidArgument", "only ListObjectsV2")
            self.list_bucket(arguments, arguments.get("start-after", ""), arguments.get("continuation-token", ""), "NextContinuationToken")


def serve(bucket: str = "backups", port: int = 0, host: str = "127.0.0.1") -> fake_storage.Server:
    return fake_storage.serve(Handler, bucket, port, host)


if __name__ == "__main__":
    fake_storage.main(Handler, "An S3 storage for tests, on loopback, in memory.")
