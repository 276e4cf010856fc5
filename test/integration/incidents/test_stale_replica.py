#!/usr/bin/env python3
"""A replica that serves old data says so in plain `status`: docs/TROUBLESHOOTING.md, A replica does not come back."""
from harness import BOUND, ClusterCase, main

from incidents.on_call import problems


class StaleReplica(ClusterCase):
    OPTIONS = {"n": 2, "profile": "default", "durability": "async"}

    def test_one_that_cannot_stream(self):
        primary = self.c.primary()
        [standby] = [m for m in self.c.members if m is not primary]
        hba = f"{primary.data_dir}/pg_hba.conf"
        with open(hba, "r+", encoding="utf-8") as file:
            rules = file.read()
            file.seek(0)
            file.write("host replication all all reject\n" + rules)
        primary.superuser("SELECT pg_reload_conf(), pg_sleep(1)")
        primary.superuser("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        self.c.wait("plain status says so", lambda: "has received nothing" in primary.ctl("status", check=False).stdout, 60 + BOUND, 1)
        self.assertEqual(standby.sql("SELECT 1"), [(1,)])
        primary.ctl("reload", primary.name)
        self.c.wait("it ends", lambda: "member.stale-data" not in dict(problems(standby)), BOUND, 0.5)


if __name__ == "__main__":
    main()
