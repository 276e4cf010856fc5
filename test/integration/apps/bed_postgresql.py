"""PostgreSQL with backups, HAProxy as the route `direct`, and the pools that the life's applications use."""
import contextlib
import os
import pathlib
import secrets
import time
import unittest

import caches
import conda
import pki
import psycopg2
import upgrade_cluster
import versions
from apps.bed import INCIDENT, PLANNED, MachinesBed
from apps.issuers import Issuer
from apps.older_agents import NewSettings
from archive_case import ArchivingCluster, ArchivingMember
from harness import BOUND, PG_BIN
from incidents.on_call import USUAL_WORK, commands_in
from networks import NAME, InNetwork, MachinesCluster
from pool.pool_case import Pool
from upgrade_cluster import UpgradeMember
from workload import Session

POOLS = {"transaction": {}, "session": {"mode": "session"}, "replicas": {"target": "replicas"}}
FORMER_MAJOR = str(int(upgrade_cluster.NEWEST) - 1)
SSL_REQUEST = bytes.fromhex("0000000804d2162f")


def with_extensions(major):
    """The programs of a server that has PostGIS and pgvector."""
    at = os.path.join(versions.CACHE, f"postgresql-{major}-extensions")
    if problem := caches.fill_once(at, lambda: conda.install(at, f"postgresql={major}", "postgis", "pgvector")):
        raise unittest.SkipTest(f"PostGIS and pgvector for PostgreSQL {major}: {problem}")
    return f"{at}/bin"


class Machine(InNetwork, ArchivingMember, UpgradeMember):
    def sql(self, statement, args=None, timeout=15.0):
        with self.inside():
            return super().sql(statement, args, timeout)


class Machines(MachinesCluster, ArchivingCluster):
    MEMBER, relay = Machine, True
    bin_dir, previous_bin_dir = PG_BIN, None


class PostgresqlBed(MachinesBed):
    EVENTS = {**MachinesBed.EVENTS, "major upgrade": f"{PLANNED}, major upgrade", "stuck migration": INCIDENT, "revoked privilege": INCIDENT, "exhausted key": INCIDENT}
    ISSUERS = ("", *Issuer.KINDS)

    def __init__(self, life, deployments, stack):
        super().__init__(life, deployments, stack)
        programs = with_extensions if any(d.application.extensions for d in deployments) else upgrade_cluster.bin_dir
        self.majors = [programs(major) for major in [FORMER_MAJOR] * ("major upgrade" in life.events) + [upgrade_cluster.NEWEST]]
        c = Machines(3, build=life.build, storage="directory", interval="24h")
        self.pools = {route: Pool(c, f"pool-{route}", members=[f"{m.address}:{m.pg_port}" for m in c.members], **POOLS[route])
                      for route in {d.route for d in deployments} & POOLS.keys()}
        self.prepare(c)
        c.bin_dir = self.majors[0]
        c.overrides.update({"postgresql/listen_addresses": "*", "upgrade/start": "manual",
                            "postgresql/users": [{"name": name, "password_file": self.write_password(name)} for name in self.passwords],
                            "postgresql/databases": [{"name": d.name, "owner": d.name, "encoding": "UTF8", "locale": "C", "extensions": [*d.application.extensions]}
                                                     for d in deployments]})
        self.new_settings = NewSettings(c) if life.released else None
        c.start().prepare()
        self.primary()
        self.secret = self.issued or pki.Secret(os.path.join(c.secrets, "pool-tls"), c.own)
        self.issue_for_pools()
        for pool in self.pools.values():
            pool.configure(tls={key: path for key, path in self.secret.config().items() if os.path.exists(path)})
            pool.start()
            stack.callback(pool.close)
        self.ports = {"direct": self.start_route_to_primary("ENDPOINTS.md"), **{route: pool.port for route, pool in self.pools.items()}}
        self.route_of_migrations = "session" if "session" in self.pools else "direct"
        c.wait("the pools are ready", lambda: all(pool.ready() for pool in self.pools.values()), BOUND)
        self.wait_passwords()

    def write_password(self, name):
        path = pathlib.Path(self.c.secrets, name)
        path.write_text(self.passwords[name])
        self.c.own(path)
        return str(path)

    def wait_passwords(self):
        def accepted(m, name):
            with m.inside():
                psycopg2.connect(host="127.0.0.1", port=m.pg_port, user=name, password=self.passwords[name], dbname=name, connect_timeout=5).close()
            return True
        self.c.wait("all members accept the passwords", lambda: all(accepted(m, name) for m in self.c.members for name in self.passwords), BOUND, 0.5,
                    ignoring=psycopg2.OperationalError)

    def issue_for_pools(self):
        if not self.issued:
            self.secret.write(self.c.authority.issue(self.secret.folder, "pool", NAME))

    def wait_renewed(self):
        self.issue_for_pools()
        for pool in self.pools.values():
            self.c.wait(f"{pool.name} serves its new certificate", lambda pool=pool: self.secret.is_served(pool.port, SSL_REQUEST), BOUND, 0.5)
        self.wait_served(lambda m: m.pg_port, SSL_REQUEST)

    @staticmethod
    def serve_issued(member, files):
        own = {"ssl": "on", "ssl_cert_file": files["cert"], "ssl_key_file": files["key"]}
        member.overrides.update({f"postgresql/parameters/{name}": value for name, value in own.items()})

    def login(self, name, route):
        return {"USER": name, "PASSWORD": self.passwords[name], "HOST": "127.0.0.1", "PORT": self.ports[route], "DB": name}

    def stored(self, name, application):
        return self.c.wait_primary().superuser(application.stored, name).split() if application.stored else None

    def describe(self):
        return "\n".join([super().describe(), *(pool.logs() for pool in self.pools.values())])

    # ---- events ----
    def rolling_upgrade(self, period):
        if self.new_settings:
            self.new_settings.apply()
        super().rolling_upgrade(period)

    def new_password(self, _period):
        for name in self.passwords:
            self.passwords[name] = secrets.token_hex(8)
            self.write_password(name)
        self.wait_passwords()
        self.each_deployment(lambda d: d.restart())

    def restore(self, period):
        if not self.primary().backup_ids():
            self.c.wait("a base backup", lambda: self.c.wait_primary().backup_ids(), 2 * BOUND, 1)
        self.restore_to(period, self.c.restorable_now)

    def writers(self):
        """Once they have worked as usual for a while."""
        time.sleep(USUAL_WORK)
        return [d for d in self.deployments if d.application.stored]

    def follow_remedy(self, period, d, pattern):
        self.primary().superuser(commands_in(self.await_warning(period, rf"database {d.name}\b.*{pattern}"))[0], d.name)

    def stuck_migration(self, period):
        """It waits for a report, and the application behind it."""
        with contextlib.ExitStack() as sessions:
            for d in (writers := self.writers()):
                dsn = "host={HOST} port={PORT} user={USER} password={PASSWORD} dbname={DB}".format(**self.login(d.name, "direct"))
                report, migration = (sessions.enter_context(contextlib.closing(Session(dsn, BOUND))) for _ in range(2))
                report.run(f"BEGIN; SELECT FROM {d.application.table} LIMIT 1")
                migration.conn.cursor().execute(f"ALTER TABLE {d.application.table} ADD never_added text")
            for d in writers:
                self.follow_remedy(period, d, "ALTER TABLE")

    def revoked_privilege(self, period):
        for d in (writers := self.writers()):
            self.primary().superuser(f"REVOKE INSERT ON {d.application.table} FROM {d.name}", d.name)
        for d in writers:
            self.await_warning(period, f"database {d.name} .*permission denied for table {d.application.table}")
            self.primary().superuser(f"GRANT INSERT ON {d.application.table} TO {d.name}", d.name)

    def exhausted_key(self, period):
        """Of the sequence that has given the most values."""
        limit = "SELECT format('ALTER SEQUENCE %I MAXVALUE %s', sequencename, last_value + 10) FROM pg_sequences ORDER BY last_value DESC NULLS LAST LIMIT 1"
        for d in (writers := self.writers()):
            self.primary().superuser(self.primary().superuser(limit, d.name), d.name)
        for d in writers:
            self.follow_remedy(period, d, "has used")

    def major_upgrade(self, _period):
        self.c.previous_bin_dir, self.c.bin_dir = self.majors
        self.roll()
        self.c.wait_probes(self.c.members)
        self.ctl(self.primary(), "upgrade")
        self.repairs.append(self.finish_major_upgrade)

    def finish_major_upgrade(self):
        self.c.wait("the upgrade can be finished", lambda: self.c.wait_primary().ctl("upgrade", "--finish", "--yes", check=False).returncode == 0, 2 * BOUND, 1)
