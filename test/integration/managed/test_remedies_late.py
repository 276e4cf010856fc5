#!/usr/bin/env python3
"""As test_remedies.py, for a cutover that must wait, for the time after it, and for an import that cannot go on."""
import os
import re
import shutil
from concurrent.futures import ThreadPoolExecutor

from harness import APP, Failure, main  # first, since it puts the next ones on the path

from managed.providers import IMPORTER, RDS, ImportCase, page_sql, said, transaction, with_cron

WAITS = "SELECT pid FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND strpos(query, 'DELETE FROM ONLY') > 0"


def way_back(site):
    return {"source/return_address": f"127.0.0.1:{site.members[0].pg_port}", "postgresql/parameters/wal_level": "logical"}


def create_again(site):
    """With empty volumes and without its lock."""
    for m in site.members:
        m.kill_all()
        m.wipe()
    shutil.rmtree(site.lock_dir)
    os.mkdir(site.lock_dir, 0o700)
    site.own(site.lock_dir)
    return site.start().wait_following(180)


class Remedies(ImportCase):
    def test_for_an_import_that_is_over_or_broken(self):
        site = self.site(version=16)
        old = site.old
        old.prepare()
        section = {key: site.overrides.pop(key) for key in list(site.overrides) if key.startswith("source/")}
        site.start().wait("a primary", site.announced_primary, 90)
        site.overrides.update(section)
        site.restart_agents()
        site.wait_problem("import.over", "has data of its own, and only a new one imports. Remove the section source")
        site.remove_section()
        site.wait_green()

        site.overrides.update({**section, **way_back(site)})
        create_again(site)
        anchor = old.admin("SELECT min(slot_name::text) FROM pg_replication_slots")
        site.wait("the slot is dropped", lambda: old.superuser(f"SELECT 1, pg_drop_replication_slot('{anchor}')"), 60, ignoring=Failure)
        old.app("INSERT INTO mainstay_rows VALUES (1)")
        site.wait_problem("import.broken", "Create this cluster again with empty volumes and without its lock")
        site.here("SET session_replication_role = replica; UPDATE mainstay_import.state SET value = 'mine' WHERE name = 'name'", "postgres")
        site.restart_agents()
        site.wait_problem("import.upkeep", "was edited; begin the import again")
        self.assert_refused(site, "promote", because="nothing was changed; see `mainstay status`, and try again")
        create_again(site)
        self.assertEqual(len(old.leftovers()), 4)
        site.ask("promote")
        self.assert_equal_contents(site, APP)

        site.wait("the rollback", lambda: site.ask("demote", check=False).returncode == 0, 60, 1)
        site.wait_problem("import.over", "Remove this cluster")
        self.assert_refused(site, "promote", because="import into a new one")
        old.app("INSERT INTO mainstay_rows VALUES (2)")
        create_again(site)
        site.remove_section()
        site.wait_problem("source.unset", "open the cluster with `mainstay promote --accept-loss`")
        site.ask("promote", "--accept-loss")
        self.assertEqual(site.members[0].sql("SELECT count(*) FROM mainstay_rows"), [(2,)])

    def test_for_a_cutover_that_must_wait(self):
        site = self.site()
        old = site.old
        hold = old.hold_the_copy()
        os.remove(hold)
        site.overrides["source/recopy_limit"] = "1MB"
        member = site.begin()
        site.here("CREATE USER tester SUPERUSER PASSWORD 'tester'")
        table = "CREATE TABLE fresh (id int PRIMARY KEY);"
        with transaction(old, APP, "SELECT txid_current()"):
            old.app(table + "INSERT INTO fresh SELECT generate_series(1, 50000)")
            site.here(f"SET ROLE {APP}; {table}")
            self.assert_refused(site, "promote", because="Wait until the agent has copied the new tables")
        site.wait_streamed("SELECT count(*) FROM fresh")

        site.secret("hold", "")
        site.here("DELETE FROM large WHERE id = 2500")
        site.local_verb("source", "recopy", "app.public.large")
        site.wait("the copy is held", lambda: site.here("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), 60)
        self.assertIn("try again when `mainstay status` no longer says so", site.local_verb("source", "verify", "--timeout", "1s", check=False).stderr)
        self.assert_refused(site, "promote", because="copying public.large of the database app; try again when")
        os.remove(hold)
        site.wait("the status no longer says so", lambda: "import.recopying" not in site.problems(), 60)
        site.verify()

        old.superuser("CREATE USER root SUPERUSER PASSWORD 'root'")
        site.overrides["postgresql/users"].append({"name": "root", "login": False})
        member.write_config()
        site.ask("reload", member.name)
        old.app("INSERT INTO keyless DEFAULT VALUES")
        with ThreadPoolExecutor() as pool:
            with transaction(member, "tester", "LOCK keyless IN SHARE MODE"):
                cutover = pool.submit(self.assert_refused, site, "promote", because="root got in although the databases were closed. Stop that client first")
                site.wait("the cutover waits", lambda: cutover.done() or site.here(WAITS), 60)
                self.assert_refused(site, "promote", because="a cutover is under way: try again when it is done")
                client = transaction(old, "root", "SELECT")
                client.__enter__()
            cutover.result()
        client.__exit__(None, None, None)
        site.ask("promote")
        self.assert_equal_contents(site, APP)

    def test_a_dry_run_goes_on_watching_the_keys_and_the_source_is_lost(self):
        site = self.site()
        old = site.old
        hold = old.hold_the_copy()
        os.remove(hold)
        old.app("ALTER TABLE large DROP CONSTRAINT large_pkey; DELETE FROM large WHERE id = 2500")
        site.begin()
        site.secret("hold", "")
        old.app("INSERT INTO large VALUES (2500)")
        with ThreadPoolExecutor() as pool:
            dry_run = pool.submit(site.ask, "promote", "--dry-run", check=False)
            try:
                site.wait("the dry run copies", lambda: site.here("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), 60)
                old.app("ALTER TABLE mainstay_rows DROP CONSTRAINT mainstay_rows_pkey")
                site.wait("updates pass", lambda: old.app("UPDATE mainstay_rows SET id = 1; SELECT 1"), 30, ignoring=Failure)
                self.assertFalse(dry_run.done())
            finally:
                os.remove(hold)
        self.assertEqual((old.accepts_writes(), site.members[0].accepts_writes()), (True, False))

        old.stop()
        site.wait_problem("import.keys-unwatched")
        old.start()
        site.wait("the source is watched again", lambda: "import.keys-unwatched" not in site.problems(), 60)
        old.stop()
        self.assertIn("or of the last `mainstay promote` or its dry run", said(site.ask("promote", "--accept-loss")))
        self.assertEqual(site.here("SELECT count(*) FROM large"), "5000")
        site.wait_problem("source.slot-left", "If it is gone for good, remove the section source")
        self.assertIn("promote it, and remove the section source", said(site.ask("upgrade", check=False)))
        site.remove_section()
        site.wait_green()
        self.assertNotIn("has an import", said(site.ask("upgrade", check=False)))

    def test_a_cutover_watches_the_keys_until_it_closes_the_source(self):
        site = self.site()
        old = site.old
        hold = old.hold_the_copy()
        os.remove(hold)
        old.app("ALTER TABLE large DROP CONSTRAINT large_pkey; DELETE FROM large WHERE id = 2500")
        site.begin()
        site.secret("hold", "")
        old.app("INSERT INTO large VALUES (2500)")
        with ThreadPoolExecutor() as pool:
            cutover = pool.submit(site.ask, "promote")
            try:
                site.wait("the cutover copies in advance", lambda: site.here("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), 60)
                old.app("ALTER TABLE mainstay_rows DROP CONSTRAINT mainstay_rows_pkey; INSERT INTO mainstay_rows VALUES (1)")
                site.wait("updates pass", lambda: old.app("UPDATE mainstay_rows SET id = 2 RETURNING id"), 30, ignoring=Failure)
                old.app("ALTER TABLE mainstay_rows ADD PRIMARY KEY (id)")
                self.assertFalse(cutover.done())
            finally:
                os.remove(hold)
            cutover.result()
        self.assert_equal_contents(site, APP)

    def test_for_the_jobs_of_pg_cron(self):
        site = self.site(version=17, bin_dir=with_cron(), shared_preload_libraries="pg_cron")
        old = site.old
        old.superuser(f"CREATE EXTENSION pg_cron; GRANT USAGE ON SCHEMA cron TO {RDS.group}; GRANT ALL ON FUNCTION cron.schedule_in_database TO {RDS.group}")
        old.admin(f"SELECT cron.schedule_in_database('nightly', '0 0 * * *', 'DELETE FROM keyless', '{APP}')")
        old.superuser(f"UPDATE pg_extension SET extowner = '{RDS.admin}'::regrole WHERE extname = 'pg_cron'")  # RDS lets its administrator drop it
        site.begin()
        self.assert_refused(site, "promote", because="grant it pg_monitor and set cron.launch_active_jobs = off; or save the jobs and drop the extension")
        old.admin(f"GRANT pg_monitor TO {IMPORTER}")
        old.set_parameters(**{"cron.launch_active_jobs": "off"})
        site.wait_following()
        site.ask("promote", "--dry-run")

        old.set_parameters(**{"cron.launch_active_jobs": "on"})
        site.wait_following()
        self.assert_refused(site, "promote", because="pg_cron that source.user cannot read")
        self.assertEqual(old.admin("SELECT command FROM cron.job; DROP EXTENSION pg_cron"), "DELETE FROM keyless")
        site.ask("promote")

    def test_for_a_source_that_stays_closed(self):
        site = self.site()
        old, member = site.old, site.begin()
        site.here("CREATE USER tester SUPERUSER PASSWORD 'tester'")
        old.app("INSERT INTO keyless DEFAULT VALUES")
        with ThreadPoolExecutor() as pool, transaction(member, "tester", "LOCK keyless IN SHARE MODE"):
            cutover = pool.submit(site.ask, "promote", check=False)
            site.wait("the cutover waits", lambda: cutover.done() or site.here(WAITS), 60)
            old.stop(clean=False)
        site.wait_problem("source.no-site-writable", "stop this cluster and any copy of it for good, and only then run there")
        sql = re.search("run there: (.*-1)", site.problems()["source.no-site-writable"])[1]
        member.kill_all()
        old.start().admin(sql)
        old.psql(IMPORTER, page_sql("DROP PUBLICATION"), APP)
        self.assertEqual((old.accepts_writes(), old.leftovers()), (True, []))

    def test_for_the_time_after_the_cutover(self):
        site = self.site(version=16)
        old = site.old
        old.app("CREATE MATERIALIZED VIEW share AS SELECT 1 / (1 - count(*)) FROM mainstay_rows")
        member = site.begin()
        old.app("INSERT INTO mainstay_rows VALUES (1)")
        return_address = way_back(site)["source/return_address"]

        def set_return_address(address):
            site.overrides["source/return_address"] = address
            site.restart_agents()
            site.wait("a leader", site.holder, 60)
        set_return_address(return_address)
        site.wait_following()
        self.assert_refused(site, "promote", because="needs wal_level = logical here; set it, and restart")
        site.overrides.update(way_back(site))
        member.write_config()
        site.ask("reload", member.name)
        site.ask("restart", member.name)
        site.wait_following()
        site.ask("promote")

        site.wait_problem("import.stale-view", "Refresh it by hand; this warning ends when the agent restarts")
        site.here("DELETE FROM mainstay_rows; REFRESH MATERIALIZED VIEW share")
        site.restart_agents()
        site.wait_green()

        site.wait("the slot is dropped", lambda: site.here("SELECT pg_terminate_backend(active_pid, 5000), pg_drop_replication_slot(slot_name) FROM pg_replication_slots"),
                  60, ignoring=Failure)
        site.wait_problem("import.rollback-stalled", "its slot here is lost; remove source.return_address")
        set_return_address(None)
        site.wait("the source has no subscription", lambda: old.admin("SELECT count(*) FROM pg_subscription") == "0", 60)
        site.wait_green()
        set_return_address(return_address)
        site.wait_problem("source.no-rollback", "the cutover did not prepare it; remove source.return_address")
        set_return_address(None)
        site.wait_green()

        old.stop()
        site.wait_problem("source.unreachable", "If it is gone for good, remove the section source")
        site.remove_section()
        site.wait_green()

    def test_for_standbys_that_are_not_synchronous(self):
        site = self.site(2, version=16)
        site.durability = "async"
        site.overrides["postgresql/parameters/wal_level"] = "logical"
        for m in site.members:
            m.overrides["source/return_address"] = f"127.0.0.1:{m.pg_port}"
        leader = site.begin()
        standby = next(m for m in site.members if m is not leader)
        self.assertIn("run this on the leader", site.local_verb("source", "verify", member=standby, check=False).stderr)
        site.verify()
        standby.superuser("SELECT pg_wal_replay_pause()")  # so that it cannot copy the rollback's slot
        site.ask("promote")
        self.assertIn("import.rollback-at-risk", site.problems(), "a script may switch over at once")
        site.wait_problem("import.rollback-at-risk", "Wait until this risk is gone")
        standby.superuser("SELECT pg_wal_replay_resume()")
        site.wait("the risk is gone", lambda: "import.rollback-at-risk" not in site.problems(), 120, 0.3)
        self.assertEqual(standby.superuser("SELECT count(*) FROM pg_replication_slots WHERE synced AND NOT temporary"), "1")

        def lose_the_standby(row):
            site.wait("a rollback is possible", lambda: site.ask("demote", "--dry-run", check=False).returncode == 0, 90, 1)
            standby.kill_all()
            site.here(f"INSERT INTO mainstay_rows VALUES ({row})")
            self.assert_refused(site, "demote", because="Let their members catch up, or run `mainstay forget` for them")
        lose_the_standby(1)
        standby.start()
        lose_the_standby(2)
        site.wait("it is forgotten", lambda: site.ask("forget", standby.name, check=False).returncode == 0, 60, 1)
        site.wait("the rollback", lambda: site.ask("demote", check=False).returncode == 0, 90, 1)
        self.assert_equal_contents(site, APP)


if __name__ == "__main__":
    main()
