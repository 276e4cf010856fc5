"""The limit of open files that the shim gives the server of each engine, and what it reports of their use."""
import os
import re
import resource
import struct

from shimcase import Case, wait_until

OPEN_FILES = 64
HARD = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
PROGRAMS = {"postgresql": "postgres", "redis": "redis-server", "rabbitmq": "rabbitmq-server"}
# It holds HOLD descriptors, with gaps between them if STEP is more than 1.
SERVER = """exec /usr/bin/python3 -c '
import os, resource, time
for fd in range(3, {hold} * {step}, {step}):
    os.dup2(0, fd)
print("limit", resource.getrlimit(resource.RLIMIT_NOFILE)[0], "ports", os.environ.get("ERL_MAX_PORTS"), flush=True)
time.sleep(600)'
"""


def open_files(link):
    return dict(zip(("limit", "hard", "percent", "error"), struct.unpack("<qqii", link.call(OPEN_FILES))))


class OpenFiles(Case):
    def serve(self, engine, limits, env=None, hold=0, step=1, **options):
        """A link to a shim that was started with these limits, and the limit and ERL_MAX_PORTS of its server."""
        self.tool_script(PROGRAMS[engine], SERVER.format(hold=hold, step=step))
        shim = self.shim(flags=["--engine", engine], **options)
        shim.process.terminate()
        shim.process.communicate(timeout=30)
        shim.command = ["prlimit", f"--nofile={limits}", *shim.command]
        shim.spawn({**os.environ, **(env or {})})
        link = shim.link()
        self.assertEqual(open_files(link), {"limit": 0, "hard": 0, "percent": 0, "error": 0})
        link.start()

        def said():
            with open(os.path.join(shim.base, "db.log"), encoding="utf-8") as log:
                return re.search(r"limit (\d+) ports (\w+)\n", log.read())
        wait_until(said, 30, "the server's start")
        return link, int(said()[1]), said()[2]

    def test_a_low_limit_is_raised_for_every_engine(self):
        for engine in PROGRAMS:
            with self.subTest(engine):
                link, limit, _ = self.serve(engine, f"1024:{HARD}")
                self.assertEqual((limit, open_files(link)["limit"]), (min(HARD, 65536),) * 2)

    def test_the_limit_can_be_chosen(self):
        self.assertEqual(self.serve("rabbitmq", "1024:4000", {"MAINSTAY_SHIM_OPEN_FILES": "3000"})[1:], (3000, "None"))
        self.assertEqual(self.serve("rabbitmq", "1024:4000", {"MAINSTAY_SHIM_OPEN_FILES": "200000"})[1:], (4000, "200000"))
        self.assertEqual(self.serve("rabbitmq", "1024:4000", {"MAINSTAY_SHIM_OPEN_FILES": "200000", "ERL_MAX_PORTS": "90000"})[2], "90000")
        with self.assertRaisesRegex(RuntimeError, "MAINSTAY_SHIM_OPEN_FILES: expected a number"):
            self.serve("redis", "1024:4000", {"MAINSTAY_SHIM_OPEN_FILES": "64k"})

    def test_their_use_is_measured_with_and_without_a_namespace(self):
        for options in ({"mode": "namespace"}, {"mode": "session"}, {"mode": "session", "run_as": "postgres"}):
            with self.subTest(**options):
                found = open_files(self.serve("rabbitmq", "1000:1000", hold=850, **options)[0])
                self.assertEqual(found, {"limit": 1000, "hard": 1000, "percent": 85, "error": 0})

    def test_closed_files_do_not_count(self):
        link = self.serve("redis", "1000:1000", hold=500, step=2)[0]
        self.assertAlmostEqual(open_files(link)["percent"], 50, delta=5)
        link.kill()
        self.assertEqual(open_files(link)["limit"], 0)
