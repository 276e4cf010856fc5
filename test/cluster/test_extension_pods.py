#!/usr/bin/env python3
"""pgvector and PostGIS from images without any program, in real pods (docs/EXTENSIONS.md). Copied, mounted, and for Bitnami's release.
Status 3: this machine cannot run the bed, or the images are missing."""
import json
import os
import sys
import tempfile
import unittest

from harness import main  # first, since it puts the next one on the path

import caches
import debs
import versions
from extensions.images import image
from test_bitnami_pods import Blog

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(TESTS, "kube"), os.path.join(os.path.dirname(TESTS), "image")]
import archive
import cluster
import layout
import shell
from bed import AS_TENANT, Bed

COMMON = ("mainstay.image.repository=docker.io/mainstay/agent,mainstay.image.tag=dev,mainstay.image.pullPolicy=Never,image.pullPolicy=Never,image.tag=18,"
          "instances=2,resources.requests.cpu=10m,resources.requests.memory=64Mi,postgresql.databases.app.owner=app")
VECTOR, POSTGIS = (f"postgresql.extensionImages.{name}.image=docker.io/test/{name}:18" for name in ("pgvector", "postgis"))
DECLARED = "postgresql.databases.app.extensions={vector,postgis},postgresql.parameters.shared_preload_libraries=vector"
USE = "SELECT round(ST_X(ST_Transform('SRID=4326;POINT(1 0)'::geometry, 3857))), '[1,2]'::vector, current_setting('shared_preload_libraries')"
SERVERS = [os.path.join(layout.images_dir(), f"{name}.tar") for name in ("agent", "postgres-18")]


def pack(name: str, folder: str) -> str:
    layer = archive.Layer(f"{folder}/{name}.layer")
    layer.tree(image(name))
    layer.close()
    archive.write(folder, name, f"test/{name}:18", [layer.path], {"User": "65532:65532"})
    return f"{folder}/{name}.tar"


def containerd_2() -> str:
    """The folder of its programs. Debian 12 and 13 have none that mounts image volumes."""
    at = os.path.join(versions.CACHE, "containerd-2")
    if problem := caches.fill_once(at, lambda: debs.unpack(at, "2", ["containerd"], ["unstable"], libraries=True) or debs.relocate(at, f"{at}/usr/bin")):
        raise unittest.SkipTest(f"containerd 2: {problem}")
    return f"{at}/usr/bin"


class Pods(unittest.TestCase):
    def begin(self, **options: str) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        images = [pack("pgvector", folder), pack("postgis", folder)]
        self.bed = self.enterContext(Bed.up(1, images=SERVERS, **options))
        self.bed.load(*images)
        self.bed.make_tenant_namespace("db")

    def apply(self, *values: str) -> None:
        self.bed.helm("-n", "db", "upgrade", "--install", "db", f"{layout.ROOT}/helm/postgresql", "--set", ",".join([COMMON, *values]), *AS_TENANT, timeout=300)

    def run_in(self, pod: str, container: str, *argv: str) -> str:
        return str(self.bed.kubectl("-n", "db", "exec", pod, "-c", container, "--", *argv, check=False, timeout=60))

    def wait_usable(self) -> None:
        self.bed.kubectl("-n", "db", "rollout", "status", "statefulset/db", "--timeout=240s", timeout=250)
        for pod in ("db-0", "db-1"):
            self.bed.wait(f"{pod} has both", lambda pod=pod: "111319|[1,2]|vector" in self.run_in(pod, "postgres", "psql", "-At", "-U", "postgres", "app", "-c", USE), 120, 1)


class Copied(Pods):
    def test_images_come_and_cannot_go(self) -> None:
        self.begin()
        self.apply()
        for pod in ("db-0", "db-1"):
            self.bed.wait_pod(pod, "db", 240)
        self.apply(VECTOR, POSTGIS, DECLARED)
        self.wait_usable()
        first = self.bed.pod("db-0", "db")["metadata"]["uid"]

        self.apply(VECTOR, DECLARED)
        self.bed.wait("status names the library", lambda: "db-1 cannot become primary: it lacks the library postgis-3" in " ".join(
            self.run_in("db-0", "mainstay", "mainstay", "status").split()), 180, 1)

        # This API server drops the volumes, and says nothing.
        self.apply(VECTOR, POSTGIS, DECLARED, "postgresql.extensionMount=volume")
        self.bed.wait("the pod says why", lambda: "set postgresql.extensionMount=copy" in str(self.bed.pod("db-1", "db")["status"]), 180, 1)

        self.apply(VECTOR, POSTGIS, DECLARED)
        self.wait_usable()
        self.assertEqual(self.bed.pod("db-0", "db")["metadata"]["uid"], first, "neither rollout went past its first pod")


class Mounted(Pods):
    def test_a_new_release_and_its_drill(self) -> None:
        self.begin(containerd_2=containerd_2())
        self.bed.apply([{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"},
                         "spec": {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}}], "db")
        variables = ("postgresql.extensionImages.pgvector.env.A=${image_root}/$(B),postgresql.extensionImages.pgvector.env.B=image,"
                     "postgresql.env[0].name=B,postgresql.env[0].value=pod")
        self.apply(VECTOR, POSTGIS, DECLARED, variables, "postgresql.extensionMount=volume,backup.url=file:///backups,backup.existingClaim=backups",
                   "backup.drill.schedule=0 4 * * 0,backup.drill.checks[0]=postgres=SELECT count(*) = 1 FROM pg_available_extensions WHERE name = 'postgis'")
        self.wait_usable()
        self.assertEqual(sum("image" in volume for volume in self.bed.pod("db-0", "db")["spec"]["volumes"]), 2)
        self.run_in("db-0", "postgres", "psql", "-U", "postgres", "-c", "COPY (SELECT) TO PROGRAM 'echo $A $B >/tmp/said'")
        self.assertEqual(self.run_in("db-0", "postgres", "cat", "/tmp/said").strip(), "/extensions/pgvector/$(B) pod")
        self.bed.wait("a base backup", lambda: json.loads(self.run_in("db-0", "mainstay", "mainstay", "backup", "list", "-o", "json"))["archives"][0]["backups"], 180, 2)
        self.bed.kubectl("-n", "db", "create", "job", "drill", "--from=cronjob/db-drill")
        status = self.bed.wait("the drill ends", lambda: {"succeeded", "failed"} & set(self.bed.get("job", "drill", "db")["status"]), 240, 1)
        self.assertEqual(status, {"succeeded"}, self.bed.kubectl("-n", "db", "logs", "job/drill", "--all-containers", check=False))


class Adopted(Blog):
    image = "docker.io/library/postgres:18"

    @classmethod
    def setUpClass(cls) -> None:
        cls.scratch = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.bed = cls.enterClassContext(Bed.up(1, images=SERVERS))
        cls.bed.load(pack("pgvector", cls.scratch))

    def test_an_image_brings_what_bitnamis_server_had(self) -> None:
        self.values.update(image={"tag": "18"}, standIn={"image": self.image, "locale": "C"})
        self.install_former()
        self.write(1)
        # The stand-in has no pgvector, so its catalogs are made to look as if it had.
        self.sql("CREATE EXTENSION fuzzystrmatch; UPDATE pg_extension SET extname = 'vector' WHERE extname = 'fuzzystrmatch';"
                 "UPDATE pg_proc SET probin = 'vector', prosrc = 'vector_dims' WHERE proname = 'soundex'", role="postgres")
        self.assertRaisesRegex(shell.Failed, "-extensions-", self.upgrade)
        self.upgrade(VECTOR)
        self.green()
        self.write(2)
        self.assertEqual(self.sql("SELECT soundex(NULL) IS NULL"), "t", "the call loads the library")


if __name__ == "__main__":
    try:
        cluster.check_here()
        cluster.check_archives(SERVERS)
    except layout.CannotHere as reason:
        print(f"cannot here: {reason}", file=sys.stderr)
        sys.exit(layout.EXIT_CANNOT)
    main()
