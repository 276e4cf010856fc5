#!/usr/bin/env python3
"""Problem ids from a real server to `status`, JSON and the metrics; the setting `silence`; and Redis' error counters as a witness."""
import json
import socket
import time

from base import BOUND, main
from redis_case import RedisCase
from redis_load import RespError


class Problems(RedisCase):
    OPTIONS = {"n": 2, "profile": "default", "parameters": {"save": "", "maxclients": "40", "maxmemory": "512mb"}}

    def listed(self, problem_id):
        out = self.c.members[0].ctl("status", "-o", "json", check=False).stdout
        return [p for p in json.loads(out or "{}").get("problems", []) if p["id"] == problem_id]

    def wait_listed(self, problem_id):
        return self.c.wait(problem_id, lambda: self.listed(problem_id), BOUND, 0.3)[0]

    def silence(self, member, ids):
        member.overrides["silence"] = ids
        member.write_config()
        self.c.wait("the reload", lambda: member.ctl("reload", member.name, check=False).returncode == 0, BOUND, 0.3)

    def test_one_id_is_silenced_by_a_reload(self):
        p = self.c.wait_primary()
        series = 'id="cluster.paused",severity="warning",state="reported",topic="failover"'
        p.ctl("pause")
        found = self.wait_listed("cluster.paused")
        self.assertEqual((found["severity"], found["state"], found["remedy"]), ("warning", "reported", "Run `mainstay resume`."))
        self.c.wait("its series", lambda: series in p.http("/metrics")[1], BOUND)

        for m in self.c.members:
            self.silence(m, ["cluster.paused"])
        self.quiet()
        self.c.wait("status says so", lambda: "Silenced    cluster.paused on a, b: Paused" in p.ctl("status").stdout, BOUND)
        self.c.wait("no series", lambda: (page := p.http("/metrics"))[0] == 200 and series not in page[1], BOUND)

        self.silence(p, ["cluster.pasued", "cluster.no-leader"])
        for text in ("cluster.pasued, which is not the id", "a critical problem cannot be silenced", "Paused"):
            self.warns(p, text)
        for m in self.c.members:
            self.silence(m, [])
        p.ctl("resume")
        self.quiet()

    def test_refusals_between_probes_count_but_those_of_scripts_do_not(self):
        p = self.c.wait_primary()
        seen = set()

        def burst():
            for script in ("return redis.error_reply('MISCONF forged')", "return redis.error_reply('OOM forged')", "return {{err='BUSY forged'}, {err='BUSY forged'}}"):
                try:
                    p.ask("EVAL", script, "0", timeout=BOUND)
                except (RespError, OSError):
                    pass
            held = [socket.create_connection(("127.0.0.1", p.pg_port), BOUND) for _ in range(45)]
            held[-1].sendall(b"PING\r\n")
            try:
                held[-1].recv(100)  # then the server has seen them all
            except ConnectionResetError:
                pass
            for connection in held:
                connection.close()
            self.assertEqual(self.listed("redis.large-writes-refused"), [])
            seen.update(found["subject"] for found in self.listed("redis.client-errors"))
            return seen
        self.c.wait("the refusals are a problem", burst, 4 * BOUND, 0.7)
        self.assertEqual(seen, {"rejected_connections"})
        self.assertIn("errorstat_MISCONF", p.info("errorstats", BOUND))
        time.sleep(30)  # for so long a problem outlasts its last error
        self.quiet()


if __name__ == "__main__":
    main()
