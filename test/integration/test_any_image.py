#!/usr/bin/env python3
"""What the shim does for images that are not upstream's, and for the variables that a chart's user gives the container."""
import os
import subprocess
import tempfile
import unittest
import unittest.mock

import procs
from base import main
from harness import PG_BIN, Cluster
from shim.shimlib import Shim

BUILD = procs.find_build(None)


class WithVariables(Cluster):
    variables: dict[str, str] = {}

    def environment(self):
        return {**super().environment(), **self.variables}


class AnyImage(unittest.TestCase):
    def test_programs_are_found_by_looking(self):
        """It looks before it finds out that it is not process 1, and ends."""
        def said(bin_dir, path):
            argv = [f"{BUILD}/agent/shim/mainstay-shim", "--mode=container", "--socket=/nonexistent/s", "--data-dir=/nonexistent/data",
                    f"--bin-dir={bin_dir}", *(["--user=nobody"] if os.geteuid() == 0 else [])]
            return subprocess.run(argv, env={"PATH": path}, capture_output=True, text=True, timeout=30, check=False).stderr
        with tempfile.TemporaryDirectory() as links, tempfile.TemporaryDirectory() as whole:
            for folder, name in ((links, "postgres"), (whole, "postgres"), (whole, "pg_controldata")):
                os.symlink(f"{PG_BIN}/{name}", f"{folder}/{name}")
            self.assertIn(f"using {whole}\n", said("/usr/lib/postgresql/0/bin", f"/nonexistent:{links}:{whole}"))
            self.assertIn("using /usr/lib/postgresql/", said("/usr/local/nothing", links))
            self.assertNotIn("using", said(PG_BIN, whole))

    def test_the_users_variables_reach_the_server_but_not_libpqs(self):
        with WithVariables(n=1, profile="fast") as c:
            c.variables = {"MAINSTAY_SHIM_KEEP_ENV": "1", "GREETING": "hello", "PGHOST": "/nonexistent"}
            c.members[0].start_shim()
            c.variables = {}
            c.members[0].start_agent()
            seen = c.wait("a primary", c.announced_primary, 120).superuser("CREATE TEMP TABLE env (line text); COPY env FROM PROGRAM 'echo $GREETING:$PGHOST'; TABLE env")
            self.assertEqual(seen, "hello:")

    def test_rabbitmq_gets_them_beside_its_own(self):
        """A script in the broker's place writes its environment into the log."""
        with tempfile.TemporaryDirectory() as folder:
            os.chmod(folder, 0o755)
            with open(f"{folder}/rabbitmq-server", "w", encoding="utf-8") as f:
                f.write("#!/bin/sh\nenv\n")
            os.chmod(f.name, 0o755)
            seen = []
            for keep in "01":
                variables = {"MAINSTAY_SHIM_KEEP_ENV": keep, "GREETING": "hello", "HOME": "/other", "RABBITMQ_LOGS": "-", "PATH": "/usr/bin:/bin"}
                with unittest.mock.patch.dict(os.environ, variables, clear=True):
                    shim = Shim(f"{BUILD}/agent/shim/mainstay-shim", bin_dir=folder, flags=["--engine", "rabbitmq"])
                self.addCleanup(shim.stop)
                link = shim.link()
                self.addCleanup(link.close)
                link.subscribe()
                link.start()
                link.exited()
                with open(f"{shim.base}/db.log", encoding="utf-8") as log:
                    seen.append(set(log.read().replace(shim.base, "").splitlines()))
        self.assertEqual(seen[0] ^ seen[1], {"MAINSTAY_SHIM_KEEP_ENV=1", "GREETING=hello"})


if __name__ == "__main__":
    main()
