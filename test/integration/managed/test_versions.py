#!/usr/bin/env python3
"""An import into the version that the suite runs on, from the one before it; into 13 from 13."""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from base import main, say
from harness import APP
from managed.providers import CHANGES, RDS, ImportCase, cluster_version
from source_sites import assert_nothing_lost


# What the release 8c50b923 stored for each streamed table. If its test fails, mend the programs, not these lines.
RELEASED = """SET search_path = pg_catalog; SET quote_all_identifiers = on; SELECT {} FROM pg_class c {},
    LATERAL (SELECT string_agg(xmin::text, ',' ORDER BY attnum) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0) a(versions) WHERE c.oid = '{}'::regclass"""
PUBLISHED = ("concat_ws(' ', current_database(), p.pubname, p.xmin, r.oid, c.oid::regclass, a.versions)",
             "JOIN pg_publication_rel r ON r.prrelid = c.oid JOIN pg_publication p ON p.oid = r.prpubid")
LAYOUT = ("concat_ws(' ', c.oid, c.oid::regclass, a.versions)", "")


def digest(text):
    value = 0xcbf29ce484222325
    for byte in text.encode():
        value = (value ^ byte) * 0x100000001b3 % 2**64
    return f"{value:016x}"


class Versions(ImportCase):
    def test_the_state_of_a_released_version(self):
        site = self.site(1, RDS, max(13, cluster_version() - 3))
        old = site.old
        old.app("ALTER TABLE mainstay_rows DROP member; INSERT INTO mainstay_rows SELECT generate_series(1, 50000)")
        site.overrides["source/recopy_limit"] = "1MB"
        member = site.begin()
        site.wait_green()
        member.freeze_agent()
        started = old.superuser("SET TimeZone = UTC; SELECT pg_postmaster_start_time()")
        trusted = ", ".join(f"('trusted', '{digest(old.app(RELEASED.format(*PUBLISHED, table)))} {digest(member.superuser(RELEASED.format(*LAYOUT, table), APP))} {started}', '')"
                            for table in ("public.mainstay_rows", "public.mainstay_probe"))
        # That release knew only these kinds, and worded its GRANTs otherwise.
        member.superuser("SET session_replication_role = replica; DELETE FROM mainstay_import.state WHERE kind NOT IN ('stage', 'note', 'applied', 'wording', 'global');"
                         f"INSERT INTO mainstay_import.state VALUES {trusted}; UPDATE mainstay_import.state SET name = reverse(name) WHERE value LIKE 'REVOKE %'")
        member.agent.kill()
        member.start_agent()
        site.wait_following()
        old.app("INSERT INTO mainstay_rows VALUES (0)")
        site.ask("promote")
        self.assertNotIn("a table was copied", member.agent_text())
        self.assert_equal_contents(site, APP)

    def test_from_the_version_before(self):
        version = cluster_version()
        site = self.site(1, RDS, max(13, version - 1))
        old = site.old
        old.add_shop()
        old.superuser(f"CREATE ROLE managers CREATEROLE; ALTER SCHEMA public OWNER TO {APP}", "shop")
        # As newer minor versions mark their columns, alone or beside other options.
        old.superuser("UPDATE pg_attribute SET attoptions = (ARRAY['{pg_attver=1}', '{pg_attver=1,n_distinct=5}', '{n_distinct=5,pg_attver=1}'])[attnum]::text[]"
                      " WHERE attrelid = 'mainstay_rows'::regclass AND attnum > 0 AND attoptions IS NULL", APP)
        load = self.writes_to(old, *site.members)
        old.prepare()
        leader = site.start().wait_following(180)
        log = leader.agent_text()
        self.assertEqual(("superusers here: managers" in log, "imported ones: managers" in log), (version < 16, version == 16))
        old.app(CHANGES, "shop")
        self.assertIn("shop.public.orders: equal\n", site.verify().stdout)
        say(site.ask("promote").stdout)
        site.wait_writes(load, 20)
        assert_nothing_lost(load, leader)
        self.assert_equal_contents(site, "shop")
        self.assertEqual(site.here("SELECT nspowner::regrole FROM pg_namespace WHERE nspname = 'public'", "shop"), APP)
        site.wait("the slots are dropped", lambda: not old.leftovers(), 60)


if __name__ == "__main__":
    main()
