"""What happens to real clusters in test_opensearch.py. Each story yields its scenes, and together they have every line that its agents wrote."""
import base64
import contextlib
import dataclasses
import os
import re
import signal
import subprocess
import sys
import time
import urllib.error
import urllib.request

import pika
import psycopg2

sys.path.append(os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "integration"))
import procs  # noqa: E402
from audit_case import AUDITED, AuditCluster  # noqa: E402
from base import BOUND  # noqa: E402
from harness import Failure  # noqa: E402
from rabbit_beside import AGENT, PASSWORD, USER, Beside  # noqa: E402
from rabbit_servers import LOOPBACK, Servers, free_ports, wait  # noqa: E402
from redis_load import APP, Resp, RespError  # noqa: E402
from redis_observability import ObservedCluster  # noqa: E402

TRIES = 5  # the threshold of refused-logins.json
ACCEPTED = {"accepted_loss": ["two nodes burnt"], "lost_data": ['"found":"takeover"'], "review": ['"pause"...', "two nodes burnt..."]}
TOPOLOGY = """
vhosts: [{name: shop}]
users: [{name: reader, passwordFile: %s, tags: [monitoring]}%s]
permissions: [{user: reader, vhost: shop, permissions: {read: "^orders$"}}]
"""


@dataclasses.dataclass
class Scene:
    name: str
    lines: list   # of standard output
    others: list  # of standard error
    found: dict   # monitor or "review": for each line that it must find, a text that is in it; "TEXT..." stands for one line or more
    silent: tuple = ()  # monitors that find lines, but too few to send a message


class Camera:
    def __init__(self, sources, errors):
        self.streams = sources, errors
        self.counts = {}

    def lines(self, stream=0):
        """Since the last scene."""
        return [line for source in self.streams[stream] for line in source()[self.counts.get(source, 0):]]

    def wait(self, *texts, count=1):
        wait(f"{count} lines with {texts}", lambda: sum(all(t.encode() in line for t in texts) for line in self.lines()) >= count, BOUND)

    def scene(self, name, **found):
        taken = [], []
        for lines, sources in zip(taken, self.streams):
            for source in sources:
                new = source()[self.counts.get(source, 0):]
                self.counts[source] = self.counts.get(source, 0) + len(new)
                lines += [line.decode() for line in new]
        return Scene(name, *taken, {monitor.replace("_", "-"): texts for monitor, texts in found.items()})


def watch(cluster, namespace):
    cluster.overrides.update({"kubernetes/namespace": namespace, "log/format": "json"})
    return Camera([m.out.taken for m in cluster.members], [m.err.taken for m in cluster.members])


def request(port, path, user, password, method="POST"):
    headers = {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}
    try:
        with urllib.request.urlopen(urllib.request.Request(f"http://{LOOPBACK}:{port}{path}", b"", headers, method=method), timeout=10) as answer:
            return answer.status
    except urllib.error.HTTPError as refused:
        return refused.code


def switch_over(c, *more):
    p = c.wait_ready(BOUND)
    c.wait("a switchover", lambda: p.ctl("switchover", *more, check=False).returncode == 0, BOUND, 1)
    c.wait_primary(BOUND, other_than=p)
    return c.wait_ready(BOUND)


def freeze_agent(c, camera):
    """Until the shim has killed the database and another member has taken over. The member whose agent it was."""
    p = c.wait_ready(BOUND)
    p.freeze_agent()
    c.wait("the deadline killed it", lambda: p.postmaster_pid() is None, BOUND)
    c.wait_primary(BOUND, other_than=p)
    p.agent.resume()
    camera.wait('"fence.kill"')
    c.wait_ready(BOUND)
    c.wait_probes(c.members)
    return p


def accept_loss(c, camera):
    """Two members die, and an administrator promotes the third. That one."""
    p = c.wait_ready(BOUND)
    p.ctl("pause")
    c.wait("all know of it", lambda: all((x or {}).get("paused") for x in c.statuses().values()), BOUND)
    last, other = (m for m in c.members if m is not p)
    for m in (p, other):
        m.kill_all()
    c.wait("a failover", lambda: last.ctl("failover", last.name, "--accept-loss", "--reason", "two nodes burnt", check=False).returncode == 0, BOUND, 1)
    camera.wait('"data.loss"')
    camera.wait("failover was done")
    return last


def postgresql():
    with AuditCluster(parameters=AUDITED) as c:
        camera = watch(c, "shop")
        c.overrides.update({"postgresql/users": [{"name": name, "password_file": c.secret(name, name)} for name in ("app", "reader")],
                            "postgresql/databases": [{"name": "app", "owner": "app"}], "http/user": "web", "http/password_file": c.secret("http", "right")})

        def own_passwords(password):
            return c.secret("mounted", "\n".join(f"*:*:*:{role}:{password}" for role in ("postgres", "mainstay_agent", "mainstay_repl")))

        def has_database(member):
            with contextlib.suppress(Failure):
                return member.superuser("SELECT 1", "app")
        c.overrides["postgresql/password_source"] = own_passwords("first")
        c.start()
        c.wait("the harness can log in", lambda: all(map(has_database, c.members)), 120, 1)
        p = c.wait_ready(120)
        camera.wait('"class":"ROLE"', "reader")
        c.wait_probes(c.members, 5)
        yield camera.scene("a first start with a declared role, and a quiet time")

        p = switch_over(c, "--reason", "maintenance of the node")
        camera.wait('"action":"switchover"', '"completed"')
        yield camera.scene("a switchover", review=["maintenance of the node..."])

        c.secret("reader", "second")
        camera.wait('"class":"ROLE"', "reader")
        camera.wait("secrets/reader was written anew", count=len(c.members))
        own_passwords("second")
        camera.wait("secrets/mounted was written anew", count=len(c.members))
        camera.wait('"class":"ROLE"', "mainstay_repl")
        c.wait_probes(c.members, 20)
        scene = camera.scene("new passwords for the declared role and for the agents", review=["secrets/reader was written anew...", "secrets/mounted was written anew..."])
        # A standby that reads the new password before the primary does is refused. The query must find that, and the monitor must not fire for it.
        scene.found["refused-logins"] = ['"user":"mainstay_repl"' for line in scene.lines if '"sqlstate":"28P01"' in line]
        scene.silent = ("refused-logins",)
        yield scene

        p.overrides["postgresql/parameters"]["work_mem"] = "7MB"
        p.write_config()
        camera.wait('"config.change"', "work_mem")
        yield camera.scene("a changed setting", review=['"config.change"'])

        p.superuser("CREATE ROLE bob LOGIN PASSWORD 'right'")
        p.superuser("CREATE TABLE orders (id int)")
        p.superuser("GRANT SELECT ON orders TO bob")
        camera.wait("GRANT SELECT ON orders")
        rights = ["CREATE ROLE bob", "GRANT SELECT ON orders"]
        yield camera.scene("rights, with pgaudit", changed_rights=rights, review=rights + ["CREATE TABLE orders"])

        def connect(password, **more):
            return psycopg2.connect(host=LOOPBACK, port=p.pg_port, user="bob", password=password, dbname="postgres", connect_timeout=10,
                                    sslmode="disable", gssencmode="disable", **more)
        with contextlib.closing(connect("right", application_name="mainstay")) as session, session, session.cursor() as cursor:
            cursor.execute("ALTER ROLE bob PASSWORD 'other'")
        camera.wait("ALTER ROLE bob")
        yield camera.scene("an application that has the agent's name", changed_rights=["ALTER ROLE bob"], review=["ALTER ROLE bob"])

        for setting in ("log_statement = 'all'", "pgaudit.log = 'none'"):
            p.superuser(f"ALTER ROLE postgres SET {setting}")
        camera.wait('"class":"ROLE"', "pgaudit.log")
        rights = ["revoke select on orders from bob", "Alter  User bob CREATEDB", "DROP ROLE IF EXISTS carol"]
        for statement in ("SELECT 'grant', 'create role'", "CREATE TABLE grants (revoked int)", rights[0], f"-- a migration\nBEGIN;\n{rights[1]};\nCOMMIT",
                          rights[2]):
            p.superuser(statement)
        camera.wait(rights[2])
        rights += ["SET log_statement", "SET pgaudit.log", "SET pgaudit.log"]
        yield camera.scene("rights, with log_statement", changed_rights=rights, review=rights)

        for _ in range(TRIES):
            with contextlib.suppress(psycopg2.OperationalError):
                connect("wrong")
        camera.wait("28P01", count=TRIES)
        yield camera.scene("wrong passwords", refused_logins=["password authentication failed"] * TRIES)

        # A line follows its answer, so each is awaited, or the last would fall into the next scene.
        for count in range(1, TRIES + 1):
            time.sleep(1.1)  # the agent audits one refusal a second
            assert request(p.http_port, "/restart", "web", "wrong") == 401
            camera.wait('"http.denied"', count=count)
        yield camera.scene("wrong passwords at the agent", refused_logins=["http.denied..."])

        frozen = freeze_agent(c, camera)
        yield camera.scene("a frozen agent, and a failover that loses nothing", fence_kill=[f'"pod":"{frozen.name}"'])

        p = c.wait_ready(BOUND)
        procs.send(p.processes("walsender"), signal.SIGSTOP)
        p.superuser("SET synchronous_commit = local; INSERT INTO orders VALUES (1)")
        p.kill_all()
        c.wait_primary(BOUND, other_than=p)
        p.start()
        camera.wait('"data.loss"', "none of it was acknowledged")
        p = c.wait_ready(BOUND)
        yield camera.scene("a failover that drops a commit for which no standby was asked")

        s = next(m for m in c.members if m is not p)
        assert s.ctl("failover", s.name, "--accept-loss", check=False).returncode != 0
        camera.wait('"action":"failover"', '"failed"')
        yield camera.scene("--accept-loss is refused", review=['"failover"...'])

        s = accept_loss(c, camera)
        yield camera.scene("--accept-loss", **ACCEPTED)

        s.out.pause()
        s.superuser("DO $$ BEGIN FOR i IN 1..20000 LOOP RAISE LOG 'storm % %', i, repeat('x', 500); END LOOP; END $$")
        s.out.resume()
        camera.wait('"reason":"overflow"')
        yield camera.scene("nobody reads the database's log", dropped_lines=['"reason":"overflow"...'])


def redis():
    with ObservedCluster(name="sessions", profile="fast") as c:
        camera = watch(c, "web")
        c.start()
        # A new server gets the clients' users a moment after it listens, and the harness logs in as one of them.
        c.wait("all members are ready", lambda: all(m.http("/readyz")[0] == 200 for m in c.members), 120)
        c.wait_ready(120).ask("SET", "before", "1")
        c.wait_probes(c.members, 12)
        yield camera.scene("a first start, and a quiet time")

        for _ in range(3):
            p = switch_over(c)
        with contextlib.suppress(RespError):
            p.ask("CONFIG", "GET", "*")
        camera.wait('"reason":"command"', f'"user":"{APP}"')
        yield camera.scene("three switchovers, and a command that is not allowed", review=["switchover..."])

        for _ in range(TRIES):
            with contextlib.suppress(RespError):
                Resp(p.pg_port, APP, "wrong")
        c.wait("all are counted", lambda: TRIES == sum(e["ring"]["count"] for e in p.lines(**{"class": "denied"})
                                                       if e["record"].get("user") == APP and e["ring"]["reason"] == "auth"), BOUND)
        yield camera.scene("wrong passwords", refused_logins=[f'"user":"{APP}"...'])

        for m in c.members:
            if m is not p:
                os.kill(m.server_pid(), signal.SIGSTOP)
        p.root("CLIENT", "KILL", "TYPE", "replica")
        for i in range(50):
            p.ask("SET", f"lost:{i}", "x" * 100)
        p.freeze_agent()
        c.wait("the deadline killed it", lambda: p.server_pid() is None, BOUND)
        for m in c.members:
            if m is not p:
                os.kill(m.server_pid(), signal.SIGCONT)
        new = c.wait_primary(BOUND, other_than=p)
        assert new.ask("GET", "lost:49") is None
        p.agent.resume()
        camera.wait('"data.loss"', count=2)
        c.wait_ready(BOUND)
        yield camera.scene("a frozen agent, and writes that no replica has", fence_kill=[f'"pod":"{p.name}"'], lost_data=['"data.loss"...'])

        p = c.wait_ready(BOUND)
        p.out.pause()

        def dropped():
            for _ in range(20):
                p.ctl("reload", p.name, "--reason", "x" * 500)
            return re.search(r'(?m)^mainstay_audit_lines_total\S*outcome="dropped"\S* [1-9]', p.http("/metrics", 10)[1])
        c.wait("its buffer is full", dropped, 3 * BOUND)
        p.out.resume()
        camera.wait('"audit.dropped"')
        yield camera.scene("nobody reads the audit log", dropped_lines=['"audit.dropped"...'], review=['"reload"...'])

        accept_loss(c, camera)
        yield camera.scene("--accept-loss", **ACCEPTED)


def rabbitmq():
    with contextlib.ExitStack() as stack:
        scratch = procs.Scratch(prefix="mainstay-rabbit-")
        stack.callback(scratch.close)
        servers = Servers(scratch, 0, start=False)
        stack.callback(servers.epmd.kill)
        b = Beside(servers, overrides={"cluster": "mq", "log/format": "json", "rabbitmq/plugins": ["rabbitmq_management"],
                                       "rabbitmq/topology_interval": "5s", "rabbitmq/topology_apply": True})
        stack.callback(b.close)

        def file(path):
            def lines():
                with open(path, "rb") as f:
                    return f.read().split(b"\n")[:-1]
            return lines

        def declare(more):
            b.overrides["rabbitmq/topology_file"] = b.write("topology.yaml", TOPOLOGY % (b.write("reader", "right", 0o600), more), 0o600)

        def told(name, user, count=1):
            camera.wait(f'"name":"{name}"', f"user {user}", count=count)
        camera = Camera([file(b.out)], [file(b.agent_log)])
        b.add_user_at_boot()
        b.overrides["rabbitmq/parameters"].update({"management.tcp.ip": LOOPBACK, "management.tcp.port": str(b.node.management_port)})
        declare("")
        b.start()
        b.wait_state("running")
        wait("events are read", lambda: b.metrics()["mainstay_rabbitmq_audit_up"].value() == 1, BOUND)
        b.wait_green()
        yield camera.scene("a first start with a declared user, and a quiet time")

        declare(f", {{name: writer, passwordFile: {b.home}/reader}}")
        told("user.created", "writer")
        declare(", {name: writer, absent: true}")
        told("user.deleted", "writer")
        yield camera.scene("a declared user comes and goes")

        b.node.ctl("add_user", "bob", "right")
        b.node.ctl("set_permissions", "-p", "/", "bob", ".*", ".*", ".*")
        b.node.ctl("set_user_tags", "bob", "administrator")
        pika.BlockingConnection(pika.ConnectionParameters(LOOPBACK, b.node.port, "/", pika.PlainCredentials("bob", "right"))).close()
        assert request(b.node.management_port, "/api/users/bob", "guest", "guest", "DELETE") == 204
        told("user.deleted", "bob")
        camera.wait("HTTP DELETE")
        rights = ["user.created: user bob", "permission.created: user bob", "user.tags.set: user bob", "user.deleted: user bob"]
        yield camera.scene("rights", changed_rights=rights, review=rights + ["HTTP DELETE /api/users/bob"])

        for _ in range(TRIES - 1):
            with contextlib.suppress(pika.exceptions.AMQPConnectionError):
                pika.BlockingConnection(pika.ConnectionParameters(LOOPBACK, b.node.port, "/", pika.PlainCredentials("reader", "wrong")))
        assert request(b.node.management_port, "/api/vhosts/x", "reader", "wrong", "PUT") == 401
        camera.wait("login refused", count=TRIES - 1)
        camera.wait("HTTP access denied")
        camera.wait("HTTP PUT")
        yield camera.scene("wrong passwords", refused_logins=["login refused"] * (TRIES - 1) + ["HTTP access denied"])

        b.node.ctl("change_password", USER, "other")
        camera.wait("login refused", f'"user":"{USER}"', count=TRIES)
        b.node.ctl("change_password", USER, PASSWORD)
        told("user.password.changed", USER, 2)
        rights = ["user.password.changed"] * 2
        yield camera.scene("the agent's probe cannot log in", changed_rights=rights, review=rights)

        b.node.ctl("import_definitions", b.write("import.json", '{"users": [{"name": "carol", "password": "right", "tags": ""}]}', 0o600))
        told("user.created", "carol")
        yield camera.scene("an import looks like the agent's own, as the page says")

        # Only a member of several takes the request.
        b.agent.terminate(20)
        b.members = [{"name": "b", "peer": f"{LOOPBACK}:{free_ports(1)[0]}", "node": "absent@localhost"}]
        b.start_agent()
        reinit = [AGENT, "reinit", b.name, "--accept-loss", "--yes", "--address", b.admin]
        wait("a reinit", lambda: subprocess.run(reinit, capture_output=True, timeout=BOUND, check=False).returncode == 0, BOUND)
        camera.wait("reinit was accepted")
        yield camera.scene("--accept-loss", accepted_loss=["reinit was accepted"], review=['"reinit"...'])
