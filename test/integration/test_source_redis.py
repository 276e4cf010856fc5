#!/usr/bin/env python3
"""A live Redis moves in from a plain server and back, under counted writes (docs/REDIS_MOVING.md)."""
from base import main, say
from procs import now_ns
from source_redis import RedisSourceCase, copies


class Moving(RedisSourceCase):
    def test_in_from_a_plain_server_and_back(self):
        site, old = self.beside_plain(tls=True)
        own = old.replica("own")
        load = self.writes_to(old, *site.members)
        self.assertRegex(self.findings(site), "(?s)cannot log in here: default\n.*0 problems")
        leader = site.start().wait_following()
        site.wait_green()
        site.wait_key("before", "the move")
        self.assertRegex(site.ask("status").stdout, rf"follows {old.address}, streaming, (no lag|.* behind)")
        self.assertEqual([leader.http(path)[0] for path in ("/primary", "/readyz")], [503, 200])
        self.assertIn("could be promoted", site.ask("promote", "--dry-run").stdout)
        self.assertTrue(old.accepts_writes())

        before, began = copies(old, *site.members), now_ns()
        self.assertIn("with every write of the source", site.ask("promote").stdout)
        site.wait_writes(load, 20)
        say(f"in: {load.gap(began):.2f} s without writes")
        site.wait_ready()
        site.wait("the source follows", lambda: old.info().get("master_link_status") == "up", 60)
        site.wait_green()
        with open(old.conf, encoding="utf-8") as f:
            self.assertIn(f"replicaof 127.0.0.1 {leader.pg_port}", f.read())

        self.assertIn("promote the source now", site.ask("demote").stdout)
        old.admin("REPLICAOF", "NO", "ONE")
        site.wait_writes(load, 20)
        site.wait_following()
        site.wait_green()
        self.assert_nothing_lost(load, old, own, *site.members)
        self.assertEqual(copies(old, *site.members), before)


if __name__ == "__main__":
    main()
