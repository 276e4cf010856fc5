"""The applications of the suite. To add one, write its program, a line here, and its row in docs/APPLICATIONS.md.

A program reads its environment: URL and SETTINGS as that row has them, SENTINELS, PORT, NAME, and RELEASE, which each deployment raises by one.
Its service answers `POST /orders` with 200 once it was told that the order's token is stored. A worker appends the token to the file `done`.
"""
import dataclasses
import json
import pathlib
import shutil
import unittest
import urllib.request
from collections.abc import Callable

import client_libraries

PROGRAMS = pathlib.Path(__file__).resolve().with_name("programs")
REQUEST_TIMEOUT = 30
_WEB = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def request(url, data=None, method=None, headers=()):
    with _WEB.open(urllib.request.Request(url, data and data.encode(), dict(headers), method=method), timeout=REQUEST_TIMEOUT) as answer:
        return answer.read().decode()


class Visitor:
    def __init__(self, site):
        self.site = site

    def order(self, token):
        request(f"{self.site}/orders", f"product=1&token={token}")


class FormVisitor(Visitor):
    def order(self, token):
        if "tea" not in (page := request(f"{self.site}/orders")):
            raise ValueError(f"the form lacks its product: {page}")
        super().order(token)


class MatrixUser(Visitor):
    def __init__(self, site):
        super().__init__(f"{site}/_matrix/client/v3")
        account = json.loads(request(f"{self.site}/register", json.dumps({"username": "ann", "password": "ann", "auth": {"type": "m.login.dummy"}})))
        self.login = {"Authorization": f"Bearer {account['access_token']}"}
        self.room = json.loads(request(f"{self.site}/createRoom", "{}", headers=self.login))["room_id"]

    def order(self, token):
        request(f"{self.site}/rooms/{self.room}/send/m.room.message/{token}", json.dumps({"msgtype": "m.text", "body": token}), "PUT", self.login)


@dataclasses.dataclass(frozen=True)
class Application:
    name: str
    row: str  # how its row in the manual begins
    engine: str
    commands: Callable[[], dict[str, list[str]]]  # by role: serve, and perhaps migrate and work. It fetches what they need
    visitor: type[Visitor] = Visitor
    stored: str = "SELECT token FROM orders"  # of PostgreSQL's; "": it only reads
    table: str = "orders"  # into which each order inserts
    extensions: tuple[str, ...] = ()
    caches_rows: bool = False  # so it must not run during a restore


def roles(command, *names, more=()):
    return {name: [*command, name, *more] for name in names}


def django():
    return roles(client_libraries.python(PROGRAMS / "django_site.py", "django==6.1.4", "gunicorn==27.0.1", "psycopg[binary]==3.3.11"), "migrate", "serve")


def ruby(program):
    if not (shutil.which("puma") and shutil.which("sidekiq")):
        raise unittest.SkipTest("Ruby's applications are missing: run ./dev setup --apps")
    return ["/usr/bin/ruby", str(PROGRAMS / program)]


def rails():
    return roles(ruby("rails_site.rb"), "migrate", "serve")


def pgx(work):
    return lambda: roles(client_libraries.go(PROGRAMS / "service.go", "github.com/jackc/pgx/v5/pgxpool@v5.14.1"), "migrate", "serve", more=[work])


def java(program, *packages):
    return client_libraries.java(PROGRAMS / program, *packages, "org.slf4j:slf4j-simple:2.0.20", beside=[PROGRAMS / "Http.java"])


def hibernate():
    return roles(java("HibernateService.java", "org.hibernate.orm:hibernate-core:7.4.18.Final", "org.hibernate.orm:hibernate-hikaricp:7.4.18.Final",
                      "org.flywaydb:flyway-database-postgresql:13.15.0", "org.postgresql:postgresql:42.7.15"), "migrate", "serve")


def prisma():
    home = client_libraries.made([[*client_libraries.NPM_INSTALL, "prisma@7.10.1", "@prisma/client@7.10.1", "@prisma/adapter-pg@7.10.1"],
                                  ["env", "CHECKPOINT_DISABLE=1", "PRISMA_SCHEMA_ENGINE_BINARY=/bin/true", "node_modules/.bin/prisma", "generate"]],
                                 [client_libraries.PACKAGE_JSON, ("schema.prisma", (PROGRAMS / "schema.prisma").read_text())])
    return roles(["env", f"NODE_PATH={home}/node_modules", "node", str(PROGRAMS / "services.js"), "prisma"], "migrate", "serve")


def synapse():
    return roles(client_libraries.python(PROGRAMS / "synapse_site.py", "matrix-synapse==1.167.1", "psycopg2-binary==2.9.13"), "serve")


def python_queue(kind, celery="5.7.0"):
    return lambda: roles([*client_libraries.python(PROGRAMS / "jobs.py", f"celery[redis]=={celery}", "kombu==5.7.0", "rq==3.1.0"), kind], "serve", "work")


def sidekiq():
    return {"serve": ruby("sidekiq_jobs.rb"), "work": ["sh", "-c", 'exec sidekiq --queue "$NAME" --require "$0"', str(PROGRAMS / "sidekiq_jobs.rb")]}


def node_service(kind, *names):
    return lambda: roles([*client_libraries.node(PROGRAMS / "services.js", "bullmq@6.9.14", "ioredis@6.2.0", "redis@6.4.0"), kind], *names)


def java_redis(driver):
    return lambda: {"serve": [*java("RedisService.java", "redis.clients:jedis:8.0.2", "org.redisson:redisson:4.9.0"), driver]}


def amqp_java():
    return roles(java("AmqpService.java", "com.rabbitmq:amqp-client:5.39.0"), "serve", "work")


APPLICATIONS = {application.name: application for application in (
    Application("django", "Django", "postgresql", django, FormVisitor),
    Application("rails", "Rails", "postgresql", rails, FormVisitor),
    Application("pgx", "pgx 5.14, transactions", "postgresql", pgx("transaction")),
    Application("pgx_copy", "pgx 5.14, `CopyFrom`", "postgresql", pgx("copy")),
    Application("pgx_reports", "pgx 5.14, reports", "postgresql", pgx("report"), stored=""),
    Application("pgx_places", "pgx 5.14, PostGIS", "postgresql", pgx("place"), extensions=("postgis", "vector")),
    Application("hibernate", "Hibernate", "postgresql", hibernate),
    Application("prisma", "Prisma", "postgresql", prisma),
    Application("synapse", "Synapse", "postgresql", synapse, MatrixUser, caches_rows=True, table="events",
                stored="SELECT json::json #>> '{content,body}' FROM event_json JOIN events USING (event_id) WHERE type = 'm.room.message'"),
    Application("celery", "Celery 5.6 on Redis", "redis", python_queue("celery", "5.6.3")),  # the page says why not 5.7.0
    Application("rq", "RQ", "redis", python_queue("rq")),
    Application("sidekiq", "Sidekiq", "redis", sidekiq),
    Application("bullmq", "BullMQ", "redis", node_service("bullmq", "serve", "work")),
    Application("node_redis", "node-redis", "redis", node_service("node-redis", "serve")),
    Application("jedis", "Jedis", "redis", java_redis("jedis")),
    Application("redisson", "Redisson", "redis", java_redis("redisson")),
    Application("celery_amqp", "Celery 5.7 on RabbitMQ", "rabbitmq", python_queue("celery")),
    Application("amqp_java", "RabbitMQ's Java client", "rabbitmq", amqp_java),
)}
