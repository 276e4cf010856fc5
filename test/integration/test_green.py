#!/usr/bin/env python3
"""`mainstay status --check=all` fails while clients, the next start or a restore would, and passes again afterwards: docs/POSTGRES.md."""
import os
import pathlib
import shutil
import subprocess
import threading

import pki
from archive_case import ArchivingCluster
from base import BOUND, ClusterCase, main


class Green(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 2, "profile": "fast", "storage": "directory", "interval": "24h"}

    def reload(self, **settings):
        """The periodic checks also run after each reload."""
        self.c.overrides.update({name.replace("__", "/"): value for name, value in settings.items()})
        for m in self.c.members:
            m.write_config()
            m.ctl("reload", m.name, check=False)

    def told(self, words):
        """Until the check fails with these words; None: until it passes."""
        said = [""]

        def so():
            out = self.c.members[0].ctl("status", "--check=all", check=False)
            said[0] = " ".join((out.stdout + out.stderr).split())
            return out.returncode == 0 if words is None else out.returncode != 0 and words in said[0]
        try:
            self.c.wait(words or "the check passes", so, BOUND, 0.5)
        except AssertionError as failure:
            raise AssertionError(f"status says: {said[0]}\n{failure}") from None

    def give_certificate(self, members, files=("server.crt", "server.key")):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=db", "-out", "server.crt", "-keyout", "server.key"],
                       cwd=self.c.scratch.path, check=True, capture_output=True, timeout=30)
        for m in members:
            for name in files:
                self.c.own(shutil.copy(os.path.join(self.c.scratch.path, name), m.data_dir))

    def test_an_ordinary_week(self):
        self.primary = self.c.primary()
        [self.standby] = [m for m in self.c.members if m is not self.primary]
        self.told(None)
        self.clients_are_kept_out()
        self.replay_is_paused()
        self.tls_files_go_wrong()
        self.a_restore_keeps_tls()

    def clients_are_kept_out(self):
        self.primary.superuser("ALTER DATABASE app SET session_preload_libraries = auto_explain, auto_explian")
        self.reload(postgresql__parameters__local_preload_libraries="auto_explain", postgresql__hba=["hostnossl all all all reject"])
        self.told("session_preload_libraries for the database app names auto_explian, which does not exist")
        self.told("local_preload_libraries for all names $libdir/plugins/auto_explain")
        self.told("No client can connect over the network")
        self.reload(postgresql__parameters__local_preload_libraries=None, postgresql__hba=None)
        self.primary.superuser("ALTER DATABASE app SET session_preload_libraries = auto_explain")
        self.c.standbys_have(self.primary)
        self.reload()
        self.told(None)
        self.primary.sql("CREATE TABLE orders AS SELECT 1 AS id")

    def replay_is_paused(self):
        self.standby.superuser("SELECT pg_wal_replay_pause()")
        self.reload()
        self.told("WAL replay is paused")
        self.standby.superuser("SELECT pg_wal_replay_resume()")

    def tls_files_go_wrong(self):
        self.reload(postgresql__parameters__ssl="on")
        self.told("server.crt, which does not exist")
        self.give_certificate(self.c.members)
        os.chmod(os.path.join(self.standby.data_dir, "server.key"), 0o660)
        self.reload()
        self.told("others may access")
        self.give_certificate([self.standby], ["server.key"])
        self.reload()
        self.told("is not the key of the certificate")
        self.give_certificate(self.c.members)
        self.reload()
        self.told(None)

    def a_restore_keeps_tls(self):
        """The base backup is older than the certificate."""
        before = self.c.restorable_now()
        self.primary.sql("DELETE FROM orders")
        self.primary.archive("restore", "--in-place", "--time", before, "--yes", timeout=300)
        primary = self.c.wait_ready(BOUND, self.c.members)
        self.assertEqual(primary.sql("SELECT count(*), current_setting('ssl') FROM orders"), [(1, "on")])


class Renewal(ClusterCase):
    OPTIONS = {"n": 1, "profile": "fast"}
    reload, told = Green.reload, Green.told

    def test_a_certificate_is_served_once_it_is_complete(self):
        def served():
            return pki.served(self.c.members[0].pg_port, bytes.fromhex("0000000804d2162f"))
        secret, new = pki.expired_secret(self.c.scratch.path, self.c.own), pki.renewed(self.c.scratch.path)
        self.reload(postgresql__parameters__ssl="on", postgresql__parameters__ssl_cert_file=secret.path("tls.crt"),
                    postgresql__parameters__ssl_key_file=secret.path("tls.key"))
        old = served()
        secret.write({**new, "tls.crt": new["tls.crt"] + new["ca.crt"][:200]})  # the chain is cut off
        self.told("keeps its previous certificate")
        self.told("own certificate expired at")
        self.assertEqual(served(), old)
        secret.write(new)
        self.c.wait("the new certificate", lambda: served() == new["tls.crt"], BOUND, 0.5)
        self.told(None)


class Vacuum(ClusterCase):
    OPTIONS = {"n": 3, "profile": "fast", "overrides": {"postgresql/parameters/hot_standby_feedback": "on"}}

    def test_a_former_primarys_slots_keep_their_wal_but_no_rows(self):
        old = self.c.primary()
        new, away = [m for m in self.c.members if m is not old]
        self.c.wait("feedback", lambda: old.superuser("SELECT count(xmin) FROM pg_replication_slots") == "2", BOUND, 0.5)
        slot = f"SELECT restart_lsn FROM pg_replication_slots WHERE slot_name = 'ms_{away.name}'"
        self.c.wait("the slot's copy", lambda: new.superuser(slot), BOUND, 0.5)
        away.stop()
        self.c.wait_ready(BOUND, [old, new])
        old.sql("CREATE TABLE dead AS SELECT generate_series(1, 1000) AS i")
        needed = old.superuser(slot)
        old.ctl("switchover", new.name)
        self.c.wait_ready(BOUND, [old, new])
        new.sql("DELETE FROM dead")

        def removed():
            new.superuser("VACUUM dead", "app")
            return new.superuser("SELECT pg_relation_size('dead')", "app") == "0"
        self.c.wait("VACUUM to remove the rows", removed, BOUND, 0.5)
        self.assertEqual(old.superuser(slot), needed)


class FormerSettings(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 1, "profile": "fast", "storage": "directory"}

    def configure(self, m, **parameters):
        self.c.overrides.update({f"postgresql/parameters/{name}": value for name, value in parameters.items()})
        m.write_config()
        m.ctl("reload", m.name)

    def test_they_prevent_neither_a_backup_nor_its_restore(self):
        m = self.c.primary()
        m.sql("CREATE TABLE orders AS SELECT 1 AS id")
        m.superuser("ALTER DATABASE template1 IS_TEMPLATE false")
        m.superuser("DROP DATABASE template1")
        if int(m.superuser("SHOW server_version_num")) >= 170000:
            m.superuser("CREATE FUNCTION guard() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN "
                        "IF current_setting('application_name') = 'mainstay backup' THEN RAISE 'unknown application'; END IF; END$$;"
                        "CREATE EVENT TRIGGER guard ON login EXECUTE FUNCTION guard()")
        libraries = m.superuser("SELECT setting FROM pg_config WHERE name = 'PKGLIBDIR'")
        library = shutil.copy(os.path.join(libraries, "auth_delay.so"), self.c.folder("libraries"))
        then = {"session_preload_libraries": "misspelt", "local_preload_libraries": "misspelt", "shared_preload_libraries": library}
        self.configure(m, **then)
        conf = pathlib.Path(m.data_dir, "mainstay.conf")
        self.c.wait("the server has them", lambda: all(value in conf.read_text(encoding="utf-8") for value in then.values()), BOUND)
        m.archive("backup", timeout=300)
        self.configure(m, **dict.fromkeys(then))
        self.c.wait("they are gone", lambda: library not in conf.read_text(encoding="utf-8"), BOUND)
        self.c.wait_ready(BOUND)
        before = self.c.restorable_now()
        for library_is_gone in (False, True):
            if library_is_gone:
                os.remove(library)
            m.sql("DELETE FROM orders")
            m.archive("restore", "--in-place", "--time", before, "--yes", timeout=300)
            self.assertEqual(self.c.wait_ready(BOUND).sql("SELECT count(*) FROM orders"), [(1,)])


class SilentStorage(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 2, "profile": "fast", "interval": "24h"}

    def test_a_new_primary_does_not_vouch_for_it(self):
        def check():
            return self.c.members[0].ctl("status", "--check=all", check=False)
        self.c.wait("the check passes", lambda: check().returncode == 0, BOUND, 0.5)
        answers = threading.Event()
        self.addCleanup(answers.set)
        self.c.storage.storage.before = lambda _verb, _path: answers.wait(BOUND)
        self.c.primary().ctl("switchover")
        self.c.wait_ready(BOUND, self.c.members)
        out = check()
        self.assertNotEqual(out.returncode, 0)
        self.assertRegex(" ".join(out.stdout.split()), "not known yet whether WAL is archived|WAL archiving has failed")
        answers.set()
        self.c.wait("the check passes again", lambda: check().returncode == 0, BOUND, 0.5)


class Tablespace(ClusterCase):
    CLUSTER = ArchivingCluster
    OPTIONS = {"n": 1, "profile": "fast", "storage": "directory", "interval": "24h"}

    def test_a_new_one_is_backed_up_at_once(self):
        m = self.c.primary()
        self.c.wait("the first backup", m.backup_ids, BOUND, 0.5)
        folder = os.path.join(m.home, "pg", "fast")
        os.mkdir(folder, 0o700)
        self.c.own(folder)
        m.superuser(f"CREATE TABLESPACE fast LOCATION '{folder}'")
        m.superuser("CREATE TABLE orders TABLESPACE fast AS SELECT 1 AS id")
        self.c.wait("the agent tells", lambda: "the time since CREATE TABLESPACE" in m.agent_text(), BOUND)
        self.c.wait("a backup ends the warning", lambda: len(m.backup_ids()) == 2 and "TABLESPACE" not in str(m.status().get("warnings")), BOUND, 0.5)
        m.archive("restore", "--in-place", "--time", self.c.restorable_now(), "--yes", timeout=300)
        self.assertEqual(self.c.wait_primary().superuser("SELECT count(*) FROM orders"), "1")


if __name__ == "__main__":
    main()
