#!/usr/bin/env python3
"""The durability modes, end to end: what strict blocks, what guarded says before it goes on, what both keep."""
import os
import signal
import threading
import time

import psycopg2

import procs
from base import BOUND, ClusterCase, main
from procs import now_ns
from workload import Late


def insert(member, ident, timeout):
    """True: acknowledged."""
    member.cluster.attempted.add(ident)
    try:
        member.sql("INSERT INTO mainstay_rows (id, member, timeline) VALUES (%s, 'hand', 0)", (ident,), timeout)
        return True
    except (psycopg2.Error, Late):
        return False


def stop_agent_and_shim(member):
    """The server runs on, and nothing can fence it."""
    member.freeze_agent()
    member.pause_shim()


class Strict(ClusterCase):
    OPTIONS = {"n": 3, "profile": "fast", "durability": "strict"}

    def test_blocks_without_a_standby(self):
        load, primary = self.start_load(), self.c.primary()
        standbys = [m for m in self.c.members if m is not primary]
        for m in standbys:
            m.kill_all()
        self.c.wait("none streams", lambda: not self.c.standbys_streaming(primary), BOUND)
        since = now_ns()
        time.sleep(6)
        self.assertEqual([a for a in load.write_acks if a.sent > since], [], "strict acknowledged a write without any standby")
        self.assertFalse(insert(primary, 30_000_000, 2))
        standbys[0].start()
        self.assertTrue(load.wait_acked(after_ns=since, count=5, timeout=BOUND), self.c.describe())
        standbys[1].start()
        self.finish(load)

    def test_failover_keeps_everything(self):
        load, old = self.start_load(), self.c.primary()
        since = now_ns()
        old.kill_all()
        new = self.c.wait_primary(BOUND, other_than=old)
        self.assertTrue(load.wait_acked(new.name, since, 3, BOUND))
        old.start()
        self.finish(load)


    def test_power_cut_before_the_last_rows_are_replayed(self):
        """One standby has them on disk and cannot replay them; the other replays all, and never got them. The first one leads."""
        load, old = self.start_load(), self.c.primary()
        behind, short = [m for m in self.c.members if m is not old]
        conf = os.path.join(behind.data_dir, "postgresql.conf")
        with open(conf, "a", encoding="utf-8") as f:
            f.write("\nrecovery_min_apply_delay = '1h'\n")
        behind.superuser("SELECT pg_reload_conf()")
        self.c.wait("it has read the delay", lambda: behind.superuser("SHOW recovery_min_apply_delay") == "1h", BOUND)
        os.kill(short.process("walreceiver"), signal.SIGSTOP)
        since = now_ns()
        self.assertTrue(load.wait_acked(after_ns=since + 300_000_000, count=20, timeout=BOUND), self.c.describe())
        for m in self.c.members:
            m.kill_all()
        for m in (short, behind):
            m.start()
        self.assertIs(self.c.wait_primary(BOUND), behind, self.c.describe())
        with open(conf, encoding="utf-8") as f:
            text = f.read()
        with open(conf, "w", encoding="utf-8") as f:
            f.write(text.replace("recovery_min_apply_delay = '1h'", ""))
        old.start()
        self.finish(load)


class Guarded(ClusterCase):
    OPTIONS = {"n": 3, "profile": "fast", "durability": "guarded"}

    def test_goes_on_after_the_record_says_so(self):
        """Both standbys die: writes pause, the record drops its voters, then writes go on; and a member that may lack one of them
        never leads by itself."""
        load, primary = self.start_load(), self.c.primary()
        standbys = [m for m in self.c.members if m is not primary]
        since = now_ns()
        for m in standbys:
            m.kill_all()
        self.assertTrue(load.wait_acked(after_ns=since + 100_000_000, count=20, timeout=BOUND), self.c.describe())
        status = primary.status()
        self.assertEqual(status["durability"].get("voters", []), [])
        # Alone it wrote on; it dies, the stale ones come back: none of them may lead.
        primary.kill_all()
        for m in standbys:
            m.start()
        self.c.wait_decision(standbys, "candidate.blocked.*the record names no voters", 4)
        self.assertIsNone(self.c.primary(), "a member that lacks acknowledged writes became primary")
        since = now_ns()
        primary.start()
        self.assertTrue(load.wait_acked(primary.name, since, 5, BOUND), self.c.describe())
        self.finish(load)

    def test_cancelled_wait_is_no_acknowledgement(self):
        """A client's cancel during the wait for a standby is answered with success and a warning: not counted, and seen here."""
        load, primary = self.start_load(), self.c.primary()
        load.stop()
        self.load_running = None
        standbys = [m for m in self.c.members if m is not primary]
        for m in standbys:
            m.pause_all()
        notices = []
        self.c.attempted.add(40_000_000)

        def wait_and_be_cancelled():
            conn = psycopg2.connect(primary.dsn())
            conn.autocommit = True
            timer = threading.Timer(0.3, conn.cancel)
            timer.start()
            try:
                conn.cursor().execute("INSERT INTO mainstay_rows (id, member, timeline) VALUES (40000000, 'cancel', 0)")
            except psycopg2.Error as e:
                notices.append(str(e))
            notices.extend(conn.notices)
            conn.close()
        wait_and_be_cancelled()
        for m in standbys:
            m.resume_all()
        self.assertTrue(any("WARNING" in n for n in notices), notices)
        self.c.wait_ready(BOUND, self.c.members)

    def test_a_row_whose_wait_was_cancelled_is_visible_and_can_be_lost(self):
        """The limit that docs/RELIABILITY.md names: at a primary that is cut off, a retry finds the row and succeeds without a warning."""
        old = self.c.wait_ready(BOUND)
        self.c.wait("both standbys vote", lambda: len(self.c.record()["voters"]) == 2, BOUND)
        old.sql("CREATE TABLE orders (id int PRIMARY KEY)")
        self.c.standbys_have(old, BOUND)
        first, again = psycopg2.connect(old.dsn()), psycopg2.connect(old.dsn())
        first.autocommit = again.autocommit = True
        stop_agent_and_shim(old)
        for sender in list(old.processes("walsender")):
            os.kill(sender, signal.SIGSTOP)
        order = "INSERT INTO orders VALUES (7) ON CONFLICT DO NOTHING"
        waiting = threading.Thread(target=first.cursor().execute, args=(order,), daemon=True)
        waiting.start()
        self.c.wait("the commit waits", lambda: old.superuser("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") == "1", BOUND)
        self.assertEqual(old.sql("SELECT count(*) FROM orders"), [(0,)], "a row that still waits for a standby is visible")
        first.cancel()
        waiting.join(BOUND)
        again.cursor().execute(order)
        self.assertEqual((len(first.notices), again.notices, old.sql("SELECT count(*) FROM orders")), (1, [], [(1,)]))
        with self.assertRaises(Late, msg="a retry that writes the row did not wait for a standby"):
            old.sql("INSERT INTO orders VALUES (7) ON CONFLICT (id) DO UPDATE SET id = 7", timeout=1)
        old.kill_all()
        new = self.c.wait_primary(BOUND, other_than=old)
        self.assertEqual(new.sql("SELECT count(*) FROM orders"), [(0,)])
        old.start()
        self.c.wait_ready(BOUND, self.c.members)

    def test_a_server_without_agent_and_shim_acknowledges_nothing_once_it_is_replaced(self):
        old = self.c.wait_ready(BOUND)
        self.c.wait("both standbys vote", lambda: len(self.c.record()["voters"]) == 2, BOUND)
        stop_agent_and_shim(old)
        new = self.c.wait("another primary", lambda: next((m for m in self.c.members if m is not old and m.accepts_writes()), None), BOUND)
        self.assertTrue(insert(new, 50_000_000, BOUND))
        self.assertTrue(old.accepts_writes(), "it was fenced: this proves nothing")
        self.assertFalse(insert(old, 50_000_001, 3))
        old.resume_all()
        self.c.wait_ready(BOUND, self.c.members)

    def test_mode_is_changed_while_it_runs(self):
        load, primary = self.start_load(), self.c.primary()
        for mode in ("strict", "async", "guarded"):
            primary.ctl("durability", mode)
            self.c.wait(f"{mode} is in force", lambda mode=mode: (primary.status() or {})["durability"]["in_force"] == mode, BOUND)
        self.finish(load)


class Async(ClusterCase):
    OPTIONS = {"n": 3, "profile": "fast", "durability": "async"}

    def test_a_server_without_agent_and_shim_acknowledges_until_its_shim_is_back(self):
        """The limit that docs/RELIABILITY.md names. The writes are lost, and reported."""
        old = self.c.wait_ready(BOUND)
        self.c.standbys_have(old, BOUND)
        self.c.wait_probes(self.c.members)
        stop_agent_and_shim(old)
        new = self.c.wait("another primary", lambda: next((m for m in self.c.members if m is not old and m.accepts_writes()), None), BOUND)
        self.assertTrue(insert(new, 1, BOUND) and insert(old, 2, BOUND))
        old.resume_all()
        self.c.wait("the old primary is fenced", lambda: not old.accepts_writes(), BOUND)
        self.c.standbys_have(self.c.wait_ready(BOUND, self.c.members), BOUND)
        self.assertEqual([m.sql("SELECT id FROM mainstay_rows") for m in self.c.members], [[(1,)]] * 3)
        self.c.wait("the loss is reported", lambda: "\nLost" in old.ctl("status", check=False).stdout, BOUND)


class AsyncShutdown(ClusterCase):
    OPTIONS = Async.OPTIONS

    @classmethod
    def make(cls):
        cls.cluster = cls.CLUSTER(**cls.OPTIONS)
        cls.cluster.overrides.update({"election/handover": "10m", "postgresql/stop_timeout": "2s"})
        cls.cluster.start()
        cls.cluster.prepare()
        cls.cluster.wait_ready(120)

    def test_a_shutdown_waits_for_one_of_its_slow_standbys(self):
        old = self.c.primary()
        slow, stalled = (m.process("walreceiver") for m in self.c.members if m is not old)
        for pid in (slow, stalled):
            os.kill(pid, signal.SIGSTOP)
        try:
            old.sql("CREATE TABLE late AS SELECT repeat('x', 1000) FROM generate_series(1, 30000)", timeout=BOUND)  # more than the sockets hold
            old.agent.signal(signal.SIGTERM)
            time.sleep(8)  # the fault itself: longer than stop_timeout and the lease
            os.kill(slow, signal.SIGCONT)
            self.c.wait("the agent has ended", lambda: not old.agent.running(), BOUND)
        finally:
            procs.send([slow, stalled], signal.SIGCONT)
        self.assertEqual(self.c.wait_primary(BOUND, other_than=old).sql("SELECT count(*) FROM late"), [(30000,)])


if __name__ == "__main__":
    main()
