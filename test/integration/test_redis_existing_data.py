#!/usr/bin/env python3
"""Servers that had data before they became a cluster (a setup with Sentinels, a backup put in place): none of them is overwritten."""
import contextlib
import os
import shutil
import signal
import subprocess
import time
import unittest

import disks
from base import BOUND, main
from redis_harness import REDIS_BIN, RedisCluster
from redis_servers import Wire, encode

SERVER = os.path.join(REDIS_BIN, "redis-server")


class Former:
    """A server without Mainstay, and its files."""
    def __init__(self, folder, *options):
        self.folder = folder
        os.makedirs(folder, 0o700, exist_ok=True)
        self.socket = os.path.join(folder, "sock")
        self.process = subprocess.Popen([SERVER, "--port", "0", "--unixsocket", self.socket, "--dir", folder, "--save", "", *options],
                                        stdout=subprocess.DEVNULL)
        end = time.monotonic() + BOUND
        while time.monotonic() < end:
            try:
                self.ask("PING")
                return
            except OSError:  # between its bind and its listen, too
                time.sleep(0.05)

    def ask(self, *words):
        wire = Wire(self.socket)
        try:
            wire.sock.sendall(encode(*words))
            return wire.read()
        finally:
            wire.sock.close()

    def fill(self, name, keys):
        return self.ask("EVAL", "for i = 1, tonumber(ARGV[2]) do redis.call('set', ARGV[1] .. i, 'v') end return 'OK'", "0", name, keys)

    def end(self):
        self.process.terminate()
        self.process.wait(BOUND)


class Prior(unittest.TestCase):
    def cluster(self, **options):
        c = RedisCluster(3, profile="fast", **options)
        self.addCleanup(c.close)
        return c

    def give(self, member, folder):
        os.makedirs(member.data_dir, 0o700, exist_ok=True)
        for name in ("dump.rdb", "appendonlydir"):
            path = os.path.join(folder, name)
            if os.path.isdir(path):
                shutil.copytree(path, os.path.join(member.data_dir, name))
            elif os.path.exists(path):
                shutil.copy2(path, member.data_dir)
        for path, _, files in os.walk(member.data_dir):
            for name in ["", *files]:
                member.cluster.own(os.path.join(path, name))

    def dump(self, c, name, keys):
        """Each of a history of its own."""
        former = Former(os.path.join(c.scratch.path, "former-" + name))
        former.fill(name, keys)
        former.ask("SAVE")
        former.end()
        return former.folder

    def aside(self, member):
        return [f for f in os.listdir(member.data_dir) if f.startswith("old-")]

    def sizes(self, c, keys):
        c.wait(f"{keys} keys everywhere", lambda: [m.ask("DBSIZE") for m in c.members] == [keys] * 3, BOUND)

    def test_the_member_that_has_some_begins(self):
        """Whichever it is: the others, with nothing or with the empty file of a server that never had a key, copy it."""
        for which in (0, 2):
            with self.subTest(which=which):
                c = self.cluster()
                self.give(c.members[which], self.dump(c, "k", 1000))
                self.give(c.members[1], self.dump(c, "none", 0))
                c.start()
                self.assertIs(c.wait_ready(BOUND), c.members[which])
                self.sizes(c, 1000)
                c.close()

    def beside_another_charts_files(self):
        """Bitnami and the official image save into the volume's root. Returns a cluster that waits, and its member with that volume."""
        c = self.cluster()
        a = c.members[0]
        volume = os.path.dirname(a.data_dir)
        disks.make_volume(volume)
        c.own(shutil.copy(os.path.join(self.dump(c, "k", 1000), "dump.rdb"), volume))
        c.start()
        c.wait("the folder is named", lambda: f"{volume} has" in " ".join((a.status() or {}).get("warnings", [])), BOUND)
        self.assertIn("redis.unknown-data", [p["id"] for p in a.status()["problems"]])
        time.sleep(8)  # more than twice the lease
        self.assertEqual([m.status()["leader"] for m in c.members], [""] * 3)
        return c, a

    @unittest.skipUnless(os.geteuid() == 0, "needs root: a mount")
    def test_files_beside_the_data_directory_are_waited_for(self):
        c, a = self.beside_another_charts_files()
        os.rename(os.path.join(a.data_dir, "..", "dump.rdb"), os.path.join(a.data_dir, "dump.rdb"))
        self.assertIs(c.wait_ready(BOUND), a)
        self.sizes(c, 1000)

    @unittest.skipUnless(os.geteuid() == 0, "needs root: a mount")
    def test_files_beside_the_data_directory_are_left_alone_on_request(self):
        c, a = self.beside_another_charts_files()
        with open(a.data_dir + ".mainstay.shared-volume", "w", encoding="ascii"):
            pass
        c.wait_ready(BOUND)
        self.sizes(c, 0)
        self.assertTrue(os.path.exists(os.path.join(a.data_dir, "..", "dump.rdb")))

    def test_a_member_that_comes_late_keeps_its_files(self):
        c = self.cluster()
        late = c.members[2]
        self.give(late, self.dump(c, "k", 1000))
        for m in c.members[:2]:
            m.start()
        c.wait_ready(BOUND, c.members[:2]).ask("SET", "new", "1")
        late.start()
        c.wait_ready(BOUND)
        self.sizes(c, 1)
        folders = self.aside(late)
        self.assertEqual(len(folders), 1)
        self.assertTrue(os.path.exists(os.path.join(late.data_dir, folders[0], "dump.rdb")))
        self.assertIn(folders[0], late.ctl("status").stdout)

    def test_of_one_history_the_furthest_begins(self):
        """As the members of a setup with Sentinels: each has saved at another moment."""
        c = self.cluster()
        former = Former(os.path.join(c.scratch.path, "former"), "--repl-backlog-ttl", "0", "--repl-diskless-sync-delay", "0")
        # (Without a replica a primary's file does not tell its history.)
        replica = Former(os.path.join(c.scratch.path, "replica"))
        former.ask("CONFIG", "SET", "port", c.ports.take())
        replica.ask("REPLICAOF", "127.0.0.1", former.ask("CONFIG", "GET", "port")[1])
        c.wait("a replica", lambda: "state=online" in former.ask("INFO", "replication"), BOUND)
        for m, keys in zip(c.members, (700, 1000, 800)):
            former.ask("FLUSHALL") if keys == 800 else former.fill("k", keys)
            if keys == 800:  # the newest has the fewest keys
                former.fill("k", 800)
            former.ask("SAVE")
            self.give(m, former.folder)
        replica.end()
        former.end()
        c.start()
        self.assertIs(c.wait_ready(BOUND), c.members[2])
        self.sizes(c, 800)
        self.assertEqual([len(self.aside(m)) for m in c.members], [1, 1, 0])

    def test_of_several_somebody_chooses(self):
        c = self.cluster()
        for m, keys in zip(c.members, (700, 800, 0)):
            if keys:
                self.give(m, self.dump(c, m.name, keys))
        c.start()
        a, b, _ = c.members
        told = c.wait("it asks", lambda: next((out for m in (a, b) for out in [m.ctl("status", check=False).stdout]
                                               if "--accept-loss" in out), None), BOUND, 0.5)
        self.assertIn("cannot be compared", told)
        c.wait_decision([a, b], "candidate.blocked.*cannot be compared", 2)
        self.assertIsNone(c.primary(), "nobody chose")
        b.ctl("failover", b.name, "--accept-loss")
        self.assertIs(c.wait_ready(BOUND), b)
        self.sizes(c, 800)
        self.assertEqual([len(self.aside(m)) for m in c.members], [1, 0, 0])

    def test_a_reinit_takes_data_out_of_the_choice(self):
        c = self.cluster(parameters={"appendonly": "yes"})
        for m in c.members[:2]:
            former = Former(os.path.join(c.scratch.path, "former-" + m.name), "--appendonly", "yes")
            former.fill(m.name, 500 if m is c.members[0] else 600)
            former.end()
            self.give(m, former.folder)
        c.start()
        a, b, _ = c.members
        c.wait("it asks", lambda: "--accept-loss" in a.ctl("status", check=False).stdout + b.ctl("status", check=False).stdout, BOUND, 0.5)
        # (Members ask each other all the time here, and what they ask for goes first.)
        c.wait("b takes the reinit", lambda: b.ctl("reinit", b.name, check=False).returncode == 0, BOUND)
        self.assertIs(c.wait_ready(BOUND), a)
        self.sizes(c, 500)
        self.assertEqual(len(self.aside(b)), 1)

    def former(self):
        """A cluster whose members are gone with their volumes; its lock was kept."""
        c = self.cluster(parameters={"save": "3600 1"})
        c.start()
        last = c.wait_ready(BOUND)
        for m in c.members:
            m.kill_all()
        for m in c.members:
            m.wipe()
        return c, last

    def test_a_backup_beside_a_former_lock_is_waited_for(self):
        """It loads for much longer than a lease."""
        c, last = self.former()
        lucky = next(m for m in c.members if m is not last)
        self.give(lucky, self.dump(c, "k", 1000))
        c.start()
        server = c.wait("its server", lucky.server_pid, BOUND, 0.02)
        os.kill(server, signal.SIGSTOP)
        end = time.monotonic() + 6
        while time.monotonic() < end:  # (it may be killed and started anew meanwhile)
            self.assertIn(c.primary(), (None, lucky), "somebody began anew")
            time.sleep(0.2)
        with contextlib.suppress(ProcessLookupError):
            os.kill(server, signal.SIGCONT)
        self.assertIs(c.wait_ready(BOUND), lucky)
        self.sizes(c, 1000)
        self.assertEqual(self.aside(lucky), [])

    def test_a_former_lock_chooses_nothing(self):
        c, _ = self.former()
        for m, keys in zip(c.members, (300, 700, 500)):
            self.give(m, self.dump(c, m.name, keys))
        c.start()
        c.wait("it asks", lambda: any("--accept-loss" in m.ctl("status", check=False).stdout for m in c.members), BOUND, 0.5)
        self.assertIsNone(c.primary(), "nobody chose")
        c.members[2].ctl("failover", c.members[2].name, "--accept-loss")
        self.assertIs(c.wait_ready(BOUND), c.members[2])
        self.sizes(c, 500)


if __name__ == "__main__":
    main()
