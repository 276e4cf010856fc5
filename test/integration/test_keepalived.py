#!/usr/bin/env python3
"""Debian's keepalived beside each member, with the check script of docs/ENDPOINTS.md: a virtual address follows the primary.

Each member has a network of its own (redis_net.py). Redis, because its members are the ones that have such networks here: the agent's
/primary is the same for every engine.
"""
import os
import re
import subprocess
import time

import procs
from base import BOUND, main, say
from redis_case import RedisCase
from redis_net import NetCluster

KEEPALIVED = "/usr/sbin/keepalived"
DOCS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "docs")
VIRTUAL = "10.77.0.200"

AROUND = """
global_defs {{
    router_id {name}
    script_user root
    enable_script_security
}}
{script}
vrrp_instance primary {{
    state BACKUP
    interface eth0
    virtual_router_id 51
    priority 100
    advert_int 1
    virtual_ipaddress {{
        {virtual}/24 dev eth0
    }}
    track_script {{
        primary
    }}
}}
"""


class Keepalived(RedisCase):
    CLUSTER = NetCluster

    def setUp(self):
        super().setUp()
        self.primary = self.c.wait_ready(BOUND)
        for m in self.c.members:
            self.addCleanup(self.keepalived(m).terminate, 10)

    def keepalived(self, member):
        """The page's block, with nothing but the port changed."""
        with open(os.path.join(DOCS, "ENDPOINTS.md"), encoding="utf-8") as f:
            script = re.search(r"keepalived:\n\n```\n(.*?)```", f.read(), re.S)[1]
        self.assertIn("127.0.0.1:7401/primary", script)
        text = AROUND.format(name=member.name, script=script.replace(":7401/", f":{member.http_port}/"), virtual=VIRTUAL)
        path = os.path.join(self.c.scratch.path, f"keepalived-{member.name}.conf")
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)
        os.chmod(path, 0o600)  # it runs nothing that others might have written
        log, pid = path.replace(".conf", ".log"), path.replace(".conf", ".pid")
        with member.inside():
            return procs.Proc("keepalived", [KEEPALIVED, "--dont-fork", "--log-console", "--use-file", path, "--vrrp", "--pid", pid,
                                             "--vrrp_pid", pid + ".vrrp"], log, scratch=self.c.scratch)

    def holders(self):
        """Names of the members whose network has the address."""
        found = []
        for m in self.c.members:
            out = subprocess.run(["nsenter", f"--net=/proc/{m.holder}/ns/net", "--", "ip", "-o", "-4", "addr", "show", "dev", "eth0"],
                                 capture_output=True, text=True, timeout=20, check=True).stdout
            if f" {VIRTUAL}/" in out:
                found.append(m.name)
        return found

    def wait_held_by(self, member):
        since = time.monotonic()
        self.c.wait(f"the address at {member.name}", lambda: self.holders() == [member.name], BOUND)
        return time.monotonic() - since

    def test_the_address_follows_the_primary(self):
        self.wait_held_by(self.primary)
        old = self.primary
        old.kill_all()
        new = self.c.wait_primary(BOUND, other_than=old)
        took = self.wait_held_by(new)
        say(f"keepalived: the address came {took:.2f} s after the new primary (its checks: every 2 s, 2 to rise)")
        old.start()
        self.c.wait_ready(BOUND)
        self.assertEqual(self.holders(), [new.name])
        target = self.others(new)[0]
        self.switch_over(new, target.name)
        self.c.wait("the switchover", lambda: self.c.primary() is target, BOUND)
        say(f"keepalived: {self.wait_held_by(target):.2f} s after a switchover")


if __name__ == "__main__":
    main()
