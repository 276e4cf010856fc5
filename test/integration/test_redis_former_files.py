#!/usr/bin/env python3
"""One member takes over the directory of a server that ran without Mainstay: it loads the file that this server wrote last, and takes its password."""
import glob
import os
import shutil
import time
import unittest

from base import BOUND, main
from redis_harness import PASSWORD, RedisCluster, RespError
from test_redis_existing_data import Former


def next_second():
    """A snapshot's header has whole seconds."""
    time.sleep(1.05 - time.time() % 1)


class FormerFiles(unittest.TestCase):
    def setUp(self):
        self.cluster = RedisCluster(1, profile="fast", parameters={"appendonly": "yes", "save": "2000000000 1"})
        self.addCleanup(self.cluster.close)
        self.member = self.cluster.members[0]
        self.folder = self.member.data_dir

    def serve(self, name, *options):
        """A server adds 100 keys in the member's directory, and ends as a pod does."""
        next_second()
        former = Former(self.folder, *options)
        former.fill(name, 100)
        former.end()

    def start(self):
        for path, _, files in os.walk(self.folder):
            for name in ["", *files]:
                self.cluster.own(os.path.join(path, name))
        self.cluster.start()

    def holds(self, keys):
        self.assertEqual(self.cluster.wait_ready(BOUND).ask("DBSIZE"), keys)

    def with_stale_aof(self, *options):
        former = Former(self.folder, "--appendonly", "yes", *options)
        former.fill("old", 100)
        former.ask("CONFIG", "SET", "appendonly", "no", "save", "3600 1")
        former.fill("new", 100)
        next_second()
        former.end()

    def stop(self):
        self.cluster.wait("the append-only file", lambda: [str(self.member.info("persistence").get(fact)) for fact in (
            "aof_enabled", "aof_rewrite_in_progress", "aof_rewrite_scheduled")] == ["1", "0", "0"], BOUND)
        next_second()
        self.member.stop()

    def test_a_stale_append_only_file_is_passed_over(self):
        self.with_stale_aof("--appendfilename", "other.aof")
        self.start()
        self.holds(200)

    def test_so_is_the_single_file_of_redis_6(self):
        self.with_stale_aof()
        (commands,) = glob.glob(f"{self.folder}/appendonlydir/*.incr.aof")
        os.rename(commands, f"{self.folder}/appendonly.aof")
        shutil.rmtree(f"{self.folder}/appendonlydir")
        self.start()
        self.holds(200)

    def test_a_stale_snapshot_is_passed_over(self):
        former = Former(self.folder, "--appendonly", "yes")
        former.fill("old", 100)
        former.ask("CONFIG", "SET", "rdb-key-save-delay", "20000")
        former.ask("BGSAVE")
        former.fill("during the save", 100)
        self.cluster.wait("the save", lambda: os.path.exists(f"{self.folder}/dump.rdb"), BOUND)
        former.end()
        self.start()
        self.holds(200)

    def test_there_and_back_and_there_again(self):
        """The data state says that the append-only file is current, which it was until the other server ran."""
        self.serve("first", "--save", "3600 1")
        self.start()
        self.holds(100)
        self.member.ask("SET", "ours", "1")
        self.stop()
        self.serve("second", "--save", "3600 1")
        self.start()
        self.holds(201)
        self.stop()
        files = sorted(os.listdir(f"{self.folder}/appendonlydir"))
        self.start()
        self.holds(201)
        self.assertEqual(sorted(os.listdir(f"{self.folder}/appendonlydir")), files, "its own last snapshot is no reason to write the file anew")

    def test_newer_files_of_other_names_are_waited_for(self):
        for options, newer, usual in ((("--save", "3600 1", "--dbfilename", "cache.rdb"), "cache.rdb", "dump.rdb"),
                                      (("--appendonly", "yes", "--appenddirname", "aof"), "aof", "appendonlydir")):
            with self.subTest(newer):
                self.setUp()
                self.serve("stale", "--save", "3600 1")
                self.serve("new", *options)
                self.start()
                self.cluster.wait("the file is named", lambda newer=newer: f"{self.folder}/{newer}" in " ".join((self.member.status() or {}).get("warnings", [])), BOUND)
                time.sleep(5)
                self.assertEqual(self.member.status()["leader"], "")
                os.rename(f"{self.folder}/{newer}", f"{self.folder}/{usual}")
                self.assertEqual(self.cluster.wait_ready(BOUND).ask("EXISTS", "new100"), 1)
                self.cluster.close()

    def test_a_copy_of_the_snapshot_does_not_count(self):
        self.serve("first", "--save", "3600 1")
        shutil.copy(f"{self.folder}/dump.rdb", f"{self.folder}/before-the-upgrade.rdb")
        self.start()
        self.holds(100)

    def test_any_password_is_taken_and_outlasts_a_restart(self):
        passwords = ("two words", " #1 'a' \"b\" c\\d $(e) ", "gr\u00fc\u00df\ttab", "one\ntwo", "echoed\n", "windows\r\n")
        lines = [f"user {name} on >{PASSWORD} ~* +@all" for name in ("app", "watch")]
        for number, password in enumerate(passwords):
            path = f"{self.cluster.secrets}/{number}"
            with open(path, "wb") as f:
                f.write(password.encode())
            lines.append(f"user u{number} on verbatim-password={path} +ping")
        self.cluster.write_users(*lines, f"user listed on passwords={self.cluster.secrets}/0 +ping")
        logins = [("listed", "two words"), ("u4", "echoed"), *((f"u{number}", password) for number, password in enumerate(passwords))]
        for _ in range(2):
            self.start()
            self.holds(0)
            for user, password in logins:
                self.assertEqual(self.member.ask("AUTH", user, password.encode()), "OK", user)
            self.assertRaisesRegex(RespError, "WRONGPASS", self.member.ask, "AUTH", "u3", "one")
            self.stop()


if __name__ == "__main__":
    main()
