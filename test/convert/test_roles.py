#!/usr/bin/env python3
"""What `mainstay convert` writes is installed, and the old applications log in with each of their roles.

They know only what the operator or the former chart gave them, so no name of a Secret, a key or a Service comes from the converted values.
"""
import contextlib
import json
import re
import sys
import unittest
import urllib.parse

import pika
import psycopg2
import psycopg2.errors
import redis
import redis.sentinel

from converting import ROOT, convert, manifest

sys.path.insert(0, str(ROOT / "test" / "helm"))
from running import Running

import system_servers

REDIS, RABBITMQ = system_servers.version("redis-server"), system_servers.version("rabbitmq-server")
Refused = psycopg2.errors.InsufficientPrivilege


class Converted(Running):
    def start(self, source, *pods, flags=()):
        ((chart, _, values),) = convert(source, *flags).releases()
        self.install("old", str(ROOT / "helm" / chart), values)
        self.wait_ready(*pods)

    def endpoint(self, host, port):
        return self.wait(f"{host} leads to a pod", lambda: self.pods.endpoint(host, port))


class Postgresql(Converted):
    def login(self, host, database, user, password, port=5432):
        """A function that runs SQL and returns the first value. Applications of both operators may insist on TLS."""
        address, port = self.endpoint(host, port)
        connection = self.wait(f"{user} logs in to {database}", ignoring=psycopg2.OperationalError, condition=lambda: psycopg2.connect(
            host=address, port=port, dbname=database, user=user, password=password, sslmode="require", connect_timeout=10))
        self.addCleanup(connection.close)
        connection.autocommit = True

        def run(sql):
            cursor = connection.cursor()
            cursor.execute(sql)
            return cursor.fetchone()[0] if cursor.description else None
        return run

    def zalando(self, user, database, host="shop"):
        secret = self.secret(f"{user.replace('_', '-')}.shop.credentials.postgresql.acid.zalan.do")
        return self.login(host, database, secret["username"], secret["password"])

    def check_prepared(self, prefix, schema):
        """The table is made after the roles, as by an application's migration."""
        owner, writer, reader = (self.zalando(f"{prefix}_{role}_user", "stock") for role in ("owner", "writer", "reader"))
        table = f"{schema}.of_{prefix}"
        self.wait(f"{prefix}'s owner creates a table", lambda: owner(f"CREATE TABLE {table} (id serial, name text); SELECT true"),
                  ignoring=(Refused, psycopg2.errors.InvalidSchemaName))
        writer(f"INSERT INTO {table} (name) VALUES ('a'), ('b'); UPDATE {table} SET name = 'c'; DELETE FROM {table} WHERE id = 1")
        self.assertEqual([role(f"SELECT count(*) FROM {table}") for role in (owner, writer, reader)], [1, 1, 1])
        for role, sql in ((reader, f"DELETE FROM {table}"), (writer, f"CREATE TABLE {schema}.more ()"), (writer, f"DROP TABLE {table}")):
            self.assertRaises(Refused, role, sql)

    def test_zalando(self):
        self.start(manifest("zalando", json.dumps({
            "numberOfInstances": 2, "postgresql": {"version": system_servers.PG_MAJOR}, "volume": {"size": "1Gi"},
            "patroni": {"initdb": {"locale": "C.UTF-8"}},  # this machine may lack the image's en_US
            "users": {"shop_admin": ["superuser", "createdb"], "cart": [], "maker": ["createdb", "createrole"], "reports": ["nologin"]}, "databases": {"carts": "cart"},
            "preparedDatabases": {"stock": {"defaultUsers": True, "extensions": {"pg_trgm": "public"},
                                            "schemas": {"items": {"defaultUsers": True}, "log": {"defaultRoles": False}}}},
        }), "shop"), "shop-0", "shop-1")
        cart, admin, maker = (self.zalando(user, "carts") for user in ("cart", "shop_admin", "maker"))
        cart("CREATE TABLE carts AS SELECT 7 AS id")
        self.assertEqual((admin("TABLE carts"), admin("SELECT rolcanlogin FROM pg_authid WHERE rolname = 'reports'")), (7, False))
        maker("CREATE DATABASE made")
        maker("CREATE ROLE made")
        for role, sql in ((maker, "TABLE carts"), (cart, "CREATE DATABASE more"), (cart, "CREATE ROLE more")):
            self.assertRaises(Refused, role, sql)
        replica = self.zalando("cart", "carts", "shop-repl")
        self.wait("the replica has the table", lambda: replica("SELECT id = 7 AND pg_is_in_recovery() FROM carts"), ignoring=psycopg2.errors.UndefinedTable)

        self.check_prepared("stock", "log")
        self.check_prepared("stock", "items")
        self.check_prepared("stock_items", "items")
        self.assertEqual(self.zalando("stock_reader_user", "stock")("SELECT count(*) FROM items.of_stock_items WHERE similarity(name, 'c') = 1"), 1)
        self.assertEqual(self.zalando("stock_owner_user", "stock")("SELECT count(*) FROM items.of_stock_items"), 1)
        self.assertRaises(Refused, self.zalando("stock_items_reader_user", "stock"), "TABLE log.of_stock")

    def test_cloudnative_pg(self):
        self.create_secret("teller-login", username="teller", password="of the teller")
        self.start(manifest("cnpg", json.dumps({
            "instances": 2, "imageName": f"ghcr.io/cloudnative-pg/postgresql:{system_servers.PG_MAJOR}", "storage": {"size": "1Gi"},
            "bootstrap": {"initdb": {"database": "ledger", "owner": "bank", "postInitTemplateSQL": ["CREATE EXTENSION citext"],
                                     "postInitApplicationSQL": ["CREATE TABLE entries (name citext)", "ALTER TABLE entries OWNER TO bank"]}},
            "managed": {"roles": [{"name": "readers", "inRoles": ["pg_read_all_data"]},
                                  {"name": "teller", "login": True, "inRoles": ["readers"], "connectionLimit": 4, "passwordSecret": {"name": "teller-login"}}]},
        }), "ledger"), "ledger-0", "ledger-1")
        app = self.secret("ledger-app")
        uri, jdbc = urllib.parse.urlsplit(app["uri"]), urllib.parse.urlsplit(app["jdbc-uri"].removeprefix("jdbc:"))
        host, port, database, user, password = app["pgpass"].strip().split(":")
        for login in ((app["host"], app["dbname"], app["username"], app["password"], app["port"]), ("ledger-rw", "ledger", app["user"], app["password"]),
                      (uri.hostname, uri.path[1:], uri.username, uri.password, uri.port), (host, database, user, password, port),
                      (jdbc.hostname, jdbc.path[1:], *map(dict(urllib.parse.parse_qsl(jdbc.query)).get, ("user", "password")), jdbc.port)):
            bank = self.login(*login)
            self.assertEqual(bank("INSERT INTO entries VALUES ('Rent') RETURNING current_user"), "bank")
        bank("CREATE TABLE own ()")
        for host in ("ledger-rw", "ledger-r", "ledger-ro"):
            teller = self.login(host, "ledger", "teller", "of the teller")
            self.wait(f"{host} has the rows", lambda teller=teller: teller("SELECT count(*) FROM entries WHERE name = 'rent'") == 5)
        self.assertTrue(teller("SELECT pg_is_in_recovery()"))
        self.assertRaises(Refused, self.login("ledger-rw", "ledger", "teller", "of the teller"), "DELETE FROM entries")


class Redis(Converted):
    def test_spotahome(self):
        self.create_secret("carts-auth", password="of-the-carts")
        self.start(manifest("spotahome", json.dumps({"auth": {"secretPath": "carts-auth"}, "sentinel": {"replicas": 3}, "redis": {
            "replicas": 2, "image": f"redis:{REDIS}", "customCommandRenames": [{"from": "FLUSHALL", "to": "secret"}]}}), "carts"), "carts-0", "carts-1")
        login = {"password": "of-the-carts", "socket_timeout": 30}
        sentinel = redis.sentinel.Sentinel([self.endpoint("rfs-carts", 26379)], **login)
        primary = sentinel.master_for("mymaster")
        self.wait("a write", lambda: primary.set("cart", "full"), ignoring=redis.RedisError)
        for client in (sentinel.slave_for("mymaster"), *(redis.Redis(*self.endpoint(name, 6379), **login) for name in ("rfrm-carts", "rfrs-carts"))):
            self.wait("a read", lambda client=client: client.get("cart") == b"full", ignoring=redis.RedisError)
        self.assertRaises(redis.ReadOnlyError, client.set, "cart", "empty")
        self.assertRaises(redis.exceptions.NoPermissionError, primary.flushall)
        self.assertRaises(redis.AuthenticationError, redis.Redis(*self.endpoint("rfrm-carts", 6379), socket_timeout=30).get, "cart")


class Rabbitmq(Converted):
    def test_cluster_operator(self):
        self.start(manifest("rabbitmq", json.dumps({"image": f"rabbitmq:{RABBITMQ}-management"}), "events"), "events-0")
        secret = self.secret("events-default-user")
        conf = dict(re.findall(r"(\w+) = (.*)", secret["default_user.conf"]))
        uri = urllib.parse.urlsplit(secret["connection_string"])
        for host, port, *login in ((secret["host"], secret["port"], secret["username"], secret["password"]), ("events", 5672, conf["default_user"], conf["default_pass"]),
                                   (uri.hostname, uri.port, uri.username, uri.password)):
            parameters = pika.ConnectionParameters(*self.endpoint(host, port), credentials=pika.PlainCredentials(*login), socket_timeout=60, stack_timeout=90)
            with contextlib.closing(pika.BlockingConnection(parameters)) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                channel.queue_declare("orders", durable=True, arguments={"x-queue-type": "quorum"})
                channel.basic_publish("", "orders", b"one", mandatory=True)
                self.assertEqual(channel.basic_get("orders", auto_ack=True)[2], b"one")


if __name__ == "__main__":
    unittest.main(warnings="ignore")
