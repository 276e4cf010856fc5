#!/usr/bin/env python3
"""Azure's Blob service for tests, after its REST documentation (fake_storage.py). Its account is "account".

It checks the shared key (the same in `keys`: {"account": base64}), the date (15 minutes), Content-MD5 and If-None-Match. A SAS token is good when its
signature is the one in `keys`: {"sas": "..."}. Listings need a delimiter, have no "after" and go on by markers, at most 5000 entries a page.
/TENANT/oauth2/v2.0/token is the token service, /metadata/ that of a machine; both hand out bearer tokens.
`options`: {"hierarchical": true}: a folder stays until it is deleted itself; {"legal_hold": true}: no blob can be written again.
"""
import base64
import email.utils
import hashlib
import hmac
import json
import secrets
import urllib.parse
from xml.sax.saxutils import escape

import fake_storage
from fake_storage import Refused

SIGNED = ("content-encoding", "content-language", "content-length", "content-md5", "content-type", "date", "if-modified-since", "if-match",
          "if-none-match", "if-unmodified-since", "range")
# What else a listing tells about each blob.
PROPERTIES = ("<Creation-Time>Thu, 24 Dec 2026 00:15:00 GMT</Creation-Time><Etag>0x8DCBA9876543210</Etag><Content-Type>application/octet-stream</Content-Type>"
              "<Content-Encoding /><Content-Language /><Content-CRC64 /><Content-MD5>1B2M2Y8AsgTpgAmY7PhCfg==</Content-MD5><Cache-Control />"
              "<Content-Disposition /><BlobType>BlockBlob</BlobType><AccessTier>Hot</AccessTier><AccessTierInferred>true</AccessTierInferred>"
              "<LeaseStatus>unlocked</LeaseStatus><LeaseState>available</LeaseState><ServerEncrypted>true</ServerEncrypted>")


class Handler(fake_storage.Handler):
    KEYS = {"account": base64.b64encode(b"test-secret-of-azure").decode(), "sas": "signed-by-a-test+/="}

    bearers: dict[str, float] = {}  # and when they end
    folders: set[str] = set()  # of a hierarchical namespace, with their "/"

    def new_token(self, written: type) -> None:
        token, life = "eyJ0" + secrets.token_urlsafe(200), self.storage.identity["life"]
        self.bearers[token] = self.storage.now() + life
        self.result = (200, json.dumps({"token_type": "Bearer", "expires_in": written(life), "access_token": token}).encode(), {})

    def workload_token(self, body: bytes) -> None:
        form = dict(urllib.parse.parse_qsl(body.decode()))
        expected = {"client_id": "client-1", "scope": "https://storage.azure.com/.default", "grant_type": "client_credentials",
                    "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer", "client_assertion": self.storage.identity["token"]}
        if form != expected:
            self.result = (401, json.dumps({"error": "invalid_client", "error_description": "AADSTS700212: No matching federated identity"}).encode(), {})
            return
        self.new_token(int)

    def machine_token(self, arguments: dict[str, str]) -> None:
        if self.headers.get("Metadata") != "true" or arguments.get("resource") != "https://storage.azure.com/" or "api-version" not in arguments:
            raise Refused(400, "invalid_request")
        if not self.storage.identity["machine"] or arguments.get("client_id", "client-1") != "client-1":
            self.result = (400, json.dumps({"error": "invalid_request", "error_description": "Identity not found"}).encode(), {})
            return
        self.new_token(str)

    def error_headers(self, why: Refused) -> dict[str, str]:
        return {"x-ms-error-code": why.code}

    def check_signature(self, path: str, arguments: dict[str, str]) -> None:
        if "sig" in arguments:
            if arguments["sig"] != self.storage.keys.get("sas"):
                raise Refused(403, "AuthenticationFailed", "Signature did not match")
            return
        scheme, _, rest = self.headers.get("Authorization", "").partition(" ")
        if scheme == "Bearer":
            if self.bearers.get(rest, 0) <= self.storage.now():
                raise Refused(401, "InvalidAuthenticationInfo", "Lifetime validation failed. The token is expired.")
            return
        account, _, signature = rest.partition(":")
        if scheme != "SharedKey" or account != "account":
            raise Refused(401, "NoAuthenticationInformation")
        signed_at = email.utils.parsedate_to_datetime(self.headers["x-ms-date"]).timestamp()
        if abs(self.storage.now() - signed_at) > 900:
            raise Refused(403, "AuthenticationFailed", "Request date header too old")
        values = {name.lower(): value for name, value in self.headers.items()}
        if values.get("content-length") == "0":
            del values["content-length"]
        text = "\n".join([self.command, *(values.get(name, "") for name in SIGNED),
                          *(f"{name}:{values[name]}" for name in sorted(values) if name.startswith("x-ms-")),
                          f"/{account}{path}", *(f"{name}:{arguments[name]}" for name in sorted(arguments))])
        key = base64.b64decode(self.storage.keys["account"])
        if base64.b64encode(hmac.new(key, text.encode(), hashlib.sha256).digest()).decode() != signature:
            raise Refused(403, "AuthenticationFailed", "Server failed to authenticate the request")

    def put(self, name: str, body: bytes) -> None:
        storage = self.storage
        md5 = base64.b64encode(hashlib.md5(body).digest()).decode()
        if self.headers.get("x-ms-blob-type") != "BlockBlob":
            raise Refused(400, "MissingRequiredHeader")
        if self.headers.get("Content-MD5") != md5:
            raise Refused(400, "Md5Mismatch" if "Content-MD5" in self.headers else "MissingRequiredHeader")
        with storage.lock:
            if name in storage.objects and storage.options.get("legal_hold"):
                raise Refused(409, "BlobImmutableDueToLegalHold")
            if name in storage.objects and self.headers.get("If-None-Match") == "*" and not storage.ignore_conditions:
                raise Refused(409, "BlobAlreadyExists")
            storage.objects[name] = (body, {"Content-MD5": md5, "x-ms-blob-type": "BlockBlob", "Last-Modified": self.date_time_string()})
            if storage.options.get("hierarchical"):
                self.folders.update(name[:i + 1] for i, c in enumerate(name) if c == "/")
        self.result = (201, b"", {})

    def delete(self, name: str, status: int = 202) -> None:
        folder = name + "/"
        with self.storage.lock:
            if folder in self.folders:
                if any(n.startswith(folder) and n != folder for n in (*self.storage.objects, *self.folders)):
                    raise Refused(409, "DirectoryIsNotEmpty")
                self.folders.remove(folder)
                self.result = (status, b"", {})
                return
        super().delete(name, status)

    def entry(self, name: str, blob: tuple[bytes, dict[str, str]] | None) -> str:
        kind = f"<ResourceType>{'file' if blob else 'directory'}</ResourceType>" if self.storage.options.get("hierarchical") else ""
        if blob is None:
            return f"<BlobPrefix><Name>{escape(name)}</Name>{f'<Properties>{kind}</Properties>' if kind else ''}</BlobPrefix>"
        return (f"<Blob><Name>{escape(name)}</Name><Properties><Last-Modified>{blob[1]['Last-Modified']}</Last-Modified>{kind}"
                f"<Content-Length>{len(blob[0])}</Content-Length>{PROPERTIES}</Properties><OrMetadata /></Blob>")

    def list(self, arguments: dict[str, str]) -> None:
        prefix, delimiter = arguments.get("prefix", ""), arguments.get("delimiter", "")
        with self.storage.lock:
            objects = {n: o for n, o in self.storage.objects.items() if n.startswith(prefix)}
            folders = [n for n in self.folders if n.startswith(prefix) and n != prefix]
        entries = set()
        for name in (*objects, *folders):
            end = name.find(delimiter, len(prefix)) if delimiter else -1
            entries.add(name if end < 0 else name[:end + 1])
        names, _, following = self.storage.page(sorted(entries), arguments.get("marker", ""), min(int(arguments.get("maxresults", 5000)), 5000))
        blobs = "".join(self.entry(name, objects.get(name)) for name in names)
        self.result = (200, ('<?xml version="1.0" encoding="utf-8"?><EnumerationResults ContainerName="backups">'
                             f"{f'<Blobs>{blobs}</Blobs>' if blobs else '<Blobs />'}"
                             f"{f'<NextMarker>{following}</NextMarker>' if following else '<NextMarker />'}</EnumerationResults>").encode(), {})

    def read(self, name: str) -> None:
        try:
            super().read(name)
        except Refused as why:
            raise Refused(why.status, "BlobNotFound" if why.status == 404 else why.code) from why
        status, body, headers = self.result
        if status == 206:  # there Content-MD5 would be the part's
            headers = {("x-ms-blob-content-md5" if n == "Content-MD5" else n): v for n, v in headers.items()}
        self.result = (status, body, headers)

    def act(self, body: bytes) -> None:
        path, _, query = self.path.partition("?")
        arguments = dict(urllib.parse.parse_qsl(query, keep_blank_values=True))
        if path == "/tenant-1/oauth2/v2.0/token":
            self.workload_token(body)
            return
        if path == "/metadata/identity/oauth2/token":
            self.machine_token(arguments)
            return
        self.check_signature(path, arguments)
        container, _, name = urllib.parse.unquote(path)[1:].partition("/")
        if container != self.storage.bucket:
            raise Refused(404, "ContainerNotFound")
        if not self.headers.get("x-ms-version"):
            raise Refused(400, "MissingRequiredHeader")
        if self.command == "PUT":
            self.put(name, body)
        elif self.command == "DELETE":
            self.delete(name)
        elif name:
            self.read(name)
        elif arguments.get("restype") == "container" and arguments.get("comp") == "list":
            self.list(arguments)
        else:
            raise Refused(400, "InvalidQueryParameterValue")


if __name__ == "__main__":
    fake_storage.main(Handler, "Azure's Blob service for tests, on loopback, in memory.")
