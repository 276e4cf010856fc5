#!/usr/bin/env python3
"""What each source becomes: its fields, and what it leaves to its own defaults."""
import unittest
import unittest.mock

from converting import SAMPLES, convert, manifest


class Case(unittest.TestCase):
    def holds(self, converted, expected):
        for path, value in expected.items():
            with self.subTest(path=path):
                self.assertEqual(converted.at(path), value)

    def refused(self, converted, *paths):
        self.assertEqual({path: converted.verdicts.get(path) for path in paths}, dict.fromkeys(paths, "not possible"))


class Zalando(Case):
    def test_defaults(self):
        self.holds(convert(manifest("zalando", "{numberOfInstances: 2, postgresql: {version: '16'}, volume: {size: 1Gi}}")), {
            "fullnameOverride": "db", "instances": 2, "image": {"tag": "16"}, "persistence": {"size": "1Gi"}, "mainstay": {"durability": "async"},
            "resources": {"requests": {"cpu": "100m", "memory": "100Mi"}, "limits": {"cpu": "1", "memory": "500Mi"}},
            "postgresql/parameters/shared_buffers": "100MB", "postgresql/parameters/max_connections": "100",
            "postgresql/initdb": ["--encoding=UTF8", "--locale=en_US.UTF-8", "--data-checksums"], "service": {"replicas": {"name": "db-repl"}}})

    def test_sample(self):
        converted = convert(SAMPLES["zalando"])
        self.holds(converted, {
            "mainstay/durability": "strict", "mainstay/syncCount": 2, "resources/limits/memory": "2Gi",
            "postgresql/parameters/max_connections": "300", "postgresql/parameters/shared_preload_libraries": "pg_stat_statements",
            "postgresql/users/shop_admin": {"options": ["superuser", "createdb"], "secretName": "shop-admin.shop-db.credentials.postgresql.acid.zalan.do"},
            "postgresql/users/stock_writer_user/memberOf": ["stock_writer"], "postgresql/databases/stock/extensions": ["pg_trgm"],
            "postgresql/databases/stock/schemas/log": {"owner": "stock_owner", "readers": ["stock_reader"], "writers": ["stock_writer"]},
            "postgresql/databases/stock/schemas/items/readers": ["stock_reader", "stock_items_reader"],
            "postgresql/hba/1": "host all reports 10.1.0.0/16 scram-sha-256", "postgresql/hba/-1": "host all all all reject",
            "service/primary/loadBalancerSourceRanges": ["127.0.0.1/32"], "backup/dumps": {"interval": "6h", "keep": 28},
            "extraContainers": [{"name": "shipper", "image": "example.org/shipper:1", "volumeMounts": [{"name": "extra-tmp", "mountPath": "/scratch"}]}]})
        self.refused(converted, "spec.postgresql.parameters.fsync", "spec.users.postgres", "spec.clone", "spec.enableConnectionPooler",
                     "spec.preparedDatabases.stock.extensions.pg_partman", "spec.users.shop_admin[2]")

    def test_the_logical_backup_gets_a_storage(self):
        source = manifest("zalando", "{numberOfInstances: 2, volume: {size: 3Gi}, enableLogicalBackup: true}")
        self.holds(convert(source), {"backup/dumps/interval": "24h", "backup/existingClaim": "db-backups", "extraDeploy/0/metadata/name": "db-backups",
                                     "extraDeploy/0/spec/accessModes": ["ReadWriteMany"]})
        given = convert(source, "--backup-url", "s3://all/db", "--backup-secret", "keys").values
        self.assertEqual(given["backup"], {"dumps": {"interval": "24h"}, "url": "s3://all/db", "existingSecret": "keys"})
        self.assertNotIn("extraDeploy", given)

    def test_schedules(self):
        for schedule, interval in {"30 00 * * *": "24h", "0 1,13 * * *": "12h", "5 * * * *": "1h", "*/30 * * * *": "30m", "0 3 * * 0": "168h",
                                   "0 3 1 * *": "720h", "0 3 * * 1-5": "24h"}.items():
            source = manifest("zalando", f"{{enableLogicalBackup: true, logicalBackupSchedule: '{schedule}'}}")
            self.assertEqual(convert(source).at("backup/dumps/interval"), interval, schedule)

    def test_a_patch_is_called_one(self):
        self.refused(convert(manifest("zalando", "{numberOfInstances: 2}")), "(spec.volume.size)", "(spec.postgresql.version)")


class Dependents(Case):
    def test_a_parameter_goes_with_what_it_needs(self):
        for source, name in (
                (manifest("zalando", "{postgresql: {parameters: {shared_preload_libraries: pg_cron, cron.database_name: a}}}"), "cron.database_name"),
                (manifest("cnpg", "{postgresql: {parameters: {pgaudit.log: all}}}"), "pgaudit.log"),
                (manifest("cnpg", "{tablespaces: [{name: a}], postgresql: {parameters: {temp_tablespaces: a}}}"), "temp_tablespaces"),
                (manifest("rabbitmq", '{rabbitmq: {additionalConfig: "definitions.import_backend = https\\ndefinitions.https.url = a"}}'), "definitions.https.url"),
                ('extraConfiguration: "listeners.ssl.default = 5671\\nssl_options.certfile = /opt/bitnami/a"', "listeners.ssl.default"),
                ('{extraConfiguration: "auth_oauth2.https.cacertfile = /ca/a", extraVolumeMounts: [{name: data, mountPath: /ca}]}', "auth_oauth2.https.cacertfile")):
            converted = convert(source)
            self.assertEqual([verdict for path, verdict in converted.verdicts.items() if path.endswith(name)], ["not possible"], name)
            self.assertNotIn(name, converted.text)

    def test_roles_that_are_left_out(self):
        for source, path in ((manifest("zalando", "{databases: {a: postgres}}"), "spec.databases.a"), ("auth: {database: a}", "auth.database")):
            converted = convert(source)
            self.assertEqual((converted.verdicts[path], "set postgresql.superuser" in converted.report), ("changed", True))
        converted = convert(manifest("cnpg", "{managed: {roles: [{name: a, inRoles: [b, pg_monitor]}, {name: b, ensure: absent}]}}"))
        self.holds(converted, {"postgresql/users/a/memberOf": ["pg_monitor"]})

    def test_a_projected_volume_is_mounted(self):
        self.holds(convert(manifest("cnpg", "{projectedVolumeTemplate: {sources: [{secret: {name: a}}]}}")), {"extraVolumeMounts/0/mountPath": "/projected"})

    def test_what_the_image_lacks(self):
        self.refused(convert(manifest("rabbitmq", "{image: 'rabbitmq:4.1', rabbitmq: {additionalPlugins: [rabbitmq_delayed_message_exchange]}}")),
                     "spec.rabbitmq.additionalPlugins[0]")
        self.refused(convert(manifest("cnpg", "{imageName: 'a/b:18', postgresql: {extensions: [{name: x}], shared_preload_libraries: [x]}}")),
                     "spec.postgresql.shared_preload_libraries[0]")

    def test_images_of_extensions(self):
        extensions = ("[{name: pg_vector, image: {reference: 'a/v:1', pullPolicy: Always}}, {name: listed}, {name: pg-vector, image: {reference: 'a/w:1'}}, "
                      "{name: geo, image: {reference: 'a/g:1'}, ld_library_path: [system, usr/lib], extension_control_path: [g/share], dynamic_library_path: [g/lib], "
                      "bin_path: [../bin], env: [{name: PROJ_DATA, value: '${image_root}/proj'}, {name: PGHOST, value: a}]}]")
        postgresql = f"{{extensions: {extensions}, shared_preload_libraries: [vector], parameters: {{dynamic_library_path: /a}}}}"
        converted = convert(manifest("cnpg", f"{{imageName: 'postgres:18', postgresql: {postgresql}}}"))
        self.holds(converted, {"postgresql/parameters/shared_preload_libraries": "vector", "postgresql/extensionImages": {
            "pg_vector": {"image": "a/v:1", "pullPolicy": "Always"},
            "geo": {"image": "a/g:1", "paths": {"share": ["g/share"], "lib": ["g/lib"], "system": ["usr/lib"]}, "env": {"PROJ_DATA": "${image_root}/proj"}}}})
        self.refused(converted, *(f"spec.postgresql.{path}" for path in (
            "extensions[1]", "extensions[2]", "extensions[3].bin_path[0]", "extensions[3].env[1]", "parameters.dynamic_library_path")))
        self.refused(convert(manifest("cnpg", "{imageName: 'postgres:17', postgresql: {extensions: [{name: v, image: {reference: 'a/v:1'}}]}}")), "spec.postgresql.extensions[0]")

    def test_volumes_and_secrets_are_not_called_taken(self):
        verdicts = convert("{extraConfiguration: load_definitions = /a/b, extraSecrets: {s: {k: v}}, auth: {existingPasswordSecret: s}, "
                           "extraVolumes: [{name: a}, {name: c}], extraVolumeMounts: [{name: a, mountPath: /a}, {name: c, mountPath: /c}]}").verdicts
        self.assertEqual([verdicts[path] for path in ("auth.existingPasswordSecret", "extraVolumes[0]", "extraVolumeMounts[0]", "extraVolumes[1]")],
                         ["changed", "changed", "changed", "taken"])


class LongName(Case):
    def test_services_and_secrets_keep_theirs(self):
        name = "n" * 38
        for kind, spec, expected in (
                ("zalando", "{users: {a: []}}", {"service/primary/name": name, "postgresql/users/a/secretName": f"a.{name}.credentials.postgresql.acid.zalan.do"}),
                ("cnpg", "{}", {"service/primary/name": f"{name}-rw", "service/replicas/name": f"{name}-ro", "postgresql/users/app/secretName": f"{name}-app"}),
                ("spotahome", "{}", {"sentinel/service/name": f"rfs-{name}"}),
                ("rabbitmq", "{}", {"service/client/name": name, "rabbitmq/defaultUser/secretName": f"{name}-default-user"})):
            converted = convert(manifest(kind, spec, name))
            self.holds(converted, expected)
            self.assertNotIn("fullnameOverride", converted.values)
        self.holds(convert(f"fullnameOverride: {name}", "--bitnami", "postgresql"), {"service/primary/name": name})

    def test_one_that_no_service_can_have_is_reported(self):
        self.refused(convert(manifest("spotahome", "{}", "n" * 63)), "(Service)")


class Standby(Case):
    @staticmethod
    def cnpg(spec, parameters="host: old", more=""):
        return convert(manifest("cnpg", f"{{{spec}, externalClusters: [{{name: old, connectionParameters: {{{parameters}}}, {more}}}]}}"))

    def test_zalando(self):
        converted = convert(SAMPLES["standby"], "--name", "shop-db")
        self.holds(converted, {
            "source": {"address": "shop-db.east.example.org:5433", "tls": "verify-ca", "caSecret": "shop-db-source-ca"},
            "postgresql/users": {"shop": {"options": ["createdb"], "existingSecret": "shop.shop-db.credentials.postgresql.acid.zalan.do"},
                                 "readers": {"options": ["nologin"]}, "keeper": {"password": False}}})
        self.refused(converted, "spec.standby.s3_wal_path", "spec.standby.standby_primary_slot_name")
        self.assertIn("not a Mainstay archive", " ".join(converted.report.split()))
        for words in ("copies its source", "Create the Secret shop-db-source-ca", "mainstay source prepare", "mainstay promote", "has at the source"):
            self.assertIn(words, converted.report)
        self.assertNotIn("new password", converted.report)

    def test_cloudnative_pg(self):
        converted = convert(SAMPLES["standby"], "--name", "ledger-west")
        self.holds(converted, {"source": {"address": "ledger-east-rw.east.svc:5432", "tls": "verify-full", "caSecret": "ledger-east-ca"},
                               "postgresql/users": {"app": {"existingSecret": "ledger-west-app"}}})
        self.refused(converted, "spec.replica.minApplyDelay", "spec.externalClusters[0]", "spec.externalClusters[1].connectionParameters.connect_timeout")
        self.assertEqual([converted.verdicts[path] for path in ("spec.externalClusters[1].sslCert", "spec.replica.primary")], ["changed"] * 2)
        self.assertNotIn("starts empty", converted.report)

    def test_an_import(self):
        spec = "bootstrap: {initdb: {import: {type: monolith, databases: [%s], source: {externalCluster: old}, %s}}}"
        converted = self.cnpg(spec % ("shop", "pgDumpExtraOptions: [-v]"), "host: old, user: boss", "password: {name: old-login, key: password}")
        self.holds(converted, {"source/mode": "logical", "source/user": "boss", "source/passwordSecret": "old-login", "source/databases": ["shop"]})
        self.refused(converted, "spec.bootstrap.initdb.import.pgDumpExtraOptions")
        self.assertNotIn("databases", self.cnpg(spec % ("'*'", "roles: ['*']")).values["source"])
        self.assertNotIn("source", self.cnpg(spec % ("shop", "schemaOnly: true")).values)

    def test_who_follows(self):
        for spec, follows in {"replica: {enabled: true, source: old}": True, "replica: {enabled: false, primary: old, source: old}": False,
                              "replica: {primary: db, source: old}": False, "replica: {primary: db, self: west, source: old}": True,
                              "replica: {enabled: true, source: other}": False, "bootstrap: {pg_basebackup: {source: old}}": True,
                              "bootstrap: {recovery: {source: old}}": False,
                              "bootstrap: {recovery: {source: old}}, replica: {enabled: true, source: old}": True}.items():
            converted = self.cnpg(spec)
            self.assertEqual(("source" in converted.values, "starts without data" in converted.report), (follows, not follows), spec)

    def test_only_a_stream_is_followed(self):
        for converted, path in ((convert(manifest("zalando", "{standby: {s3_wal_path: 's3://a'}}")), "spec.standby"),
                                (convert(manifest("zalando", "{standby: {standby_host: 'a:hunter2@b'}}")), "spec.standby.standby_host"),
                                (convert(manifest("zalando", "{standby: {standby_host: a, standby_port: 0}}")), "spec.standby.standby_port"),
                                (self.cnpg("replica: {enabled: true, source: old}", "", "barmanObjectStore: {destinationPath: 's3://a'}"), "spec.replica")):
            self.assertNotIn("source", converted.values)
            self.assertNotIn("hunter2", converted.report)
            if path in ("spec.standby", "spec.replica"):
                self.assertIn("or a Mainstay archive", " ".join(converted.report.split()))
            self.refused(converted, path)

    def test_the_link_is_verified_unless_the_file_has_no_tls(self):
        root = "sslRootCert: {name: ca, key: %s}"
        for parameters, more, expected in (("sslmode: disable", root % "ca.crt", {"tls": "disable"}),
                                           ("sslmode: require", root % "ca.crt", {"tls": "verify-ca", "caSecret": "ca"}),
                                           ("sslmode: verify-full", root % "root.pem", {"tls": "verify-full", "caSecret": "db-source-ca"}),
                                           ("", "", {"tls": "verify-ca", "caSecret": "db-source-ca"})):
            converted = self.cnpg("replica: {enabled: true, source: old}", f"host: 'a,fd00::1', port: '6432', {parameters}", more)
            self.holds(converted, {"source": {"address": "a:6432,[fd00::1]:6432", **expected}})


class ExternalMaster(Case):
    def test_spotahome(self):
        converted = convert(manifest("spotahome", "{auth: {secretPath: login}, bootstrapNode: {host: old.example.org, allowSentinels: true}}"))
        self.holds(converted, {"source": {"address": "old.example.org:6379", "tls": "disable"}, "redis/users/default/existingSecret": "login"})
        self.assertIn("copies its source", converted.report)
        self.assertNotIn("source", convert(manifest("spotahome", "{bootstrapNode: {host: 'a:hunter2@b'}}")).values)

    def test_bitnami(self):
        values = "{fullnameOverride: db, sentinel: {enabled: false}, replica: {replicaCount: 2, externalMaster: {enabled: %s, host: old, port: 7000}}, %s}"
        converted = convert(values % ("true", "tls: {enabled: true, existingSecret: tls}"), "--bitnami", "redis")
        self.holds(converted, {"source": {"address": "old:7000", "tls": "verify-ca", "caSecret": "db-source-ca"},
                               "redis/users/default/existingSecret": "db", "redis/users/default/existingSecretKey": "redis-password"})
        self.assertNotIn("source", convert(values % ("false", ""), "--bitnami", "redis").values)


class CloudNativePg(Case):
    def test_defaults(self):
        self.holds(convert(manifest("cnpg", "{storage: {size: 1Gi}}")), {
            "instances": 1, "mainstay": {"durability": "async"}, "podAntiAffinity": "soft", "service/primary/name": "db-rw",
            "resources": {"requests": {"cpu": None, "memory": None}, "limits": {"memory": None}},
            "postgresql/databases": {"app": {"owner": "app"}}, "postgresql/users/app/secretName": "db-app",
            "postgresql/users/app/secretKeys/pgpass": "{host}:{port}:{dbname}:{username}:{password}\n",
            "postgresql/parameters/wal_level": "logical", "postgresql/initdb/1": "--lc-collate=C"})

    def test_sample(self):
        self.holds(convert(SAMPLES["cloudnative_pg"]), {
            "image/tag": "17.10", "uid": 26, "mainstay/durability": "strict", "persistence/wal": {"size": "5Gi", "storageClass": "faster"},
            "postgresql/parameters/shared_preload_libraries": "timescaledb,pg_stat_statements", "postgresql/parameters/wal_keep_size": "1GB",
            "postgresql/users/teller": {"memberOf": ["pg_monitor"], "connectionLimit": 4, "existingSecret": "teller-login"},
            "postgresql/users/readers": {"options": ["nologin"], "password": False},
            "postgresql/databases/archive": {"owner": "teller", "extensions": ["vector"]},
            "postgresql/initScripts/20-template.sql": '\\connect "template1"\nCREATE EXTENSION citext;\n\\connect "ledger"\nCREATE EXTENSION citext;\n',
            "affinity/podAffinity/preferredDuringSchedulingIgnoredDuringExecution/0/podAffinityTerm/labelSelector": {"matchLabels": {"app": "bank"}},
            "backup": {"url": "s3://vault/ledger/mainstay?endpoint=https://s3.example.org&sse=AES256", "existingSecret": "ledger-backup-keys",
                       "keep": "336h", "interval": "168h"}})

    def test_a_retention_of_more_than_a_year(self):
        converted = convert(SAMPLES["cloudnative_pg"].read_text().replace("retentionPolicy: 2w", "retentionPolicy: 24m"))
        self.holds(converted, {"backup/keep": "8760h", "backup/longTerm": {"monthly": 25}})

    def test_of_two_storages_the_one_with_the_wal_is_taken(self):
        plugins = "{plugins: [{name: b, isWALArchiver: true, parameters: {barmanObjectName: near}}, {name: b, parameters: {barmanObjectName: far}}]}"
        stores = "".join(f"\n---\n{{apiVersion: barmancloud.cnpg.io/v1, kind: ObjectStore, metadata: {{name: {name}}}, spec: {{configuration: "
                         f"{{destinationPath: 'gs://{name}', googleCredentials: {{gkeEnvironment: true}}}}}}}}" for name in ("far", "near"))
        converted = convert(manifest("cnpg", plugins) + stores)
        self.assertEqual(converted.values["backup"], {"url": "gs://near/mainstay?login=instance"})
        self.assertIn("backup.second gets a copy", " ".join(converted.report.split()))

    def test_its_image_keeps_its_user(self):
        self.holds(convert(manifest("cnpg", "{imageName: example.org/postgresql:17}")), {"uid": 26, "gid": 26})

    def test_storages(self):
        azure = "{destinationPath: 'https://acct.blob.core.windows.net/box/', azureCredentials: {storageKey: {name: keys, key: AZURE_STORAGE_KEY}}}"
        for store, backup in {
                azure: {"url": "azure://acct/box/mainstay", "existingSecret": "keys"},
                "{destinationPath: 'gs://box', googleCredentials: {gkeEnvironment: true}}": {"url": "gs://box/mainstay?login=instance"},
                "{destinationPath: 's3://box', s3Credentials: {inheritFromIAMRole: true}}": None}.items():
            converted = convert(manifest("cnpg", f"{{backup: {{barmanObjectStore: {store}}}}}"))
            self.assertEqual(converted.values.get("backup"), backup)
            self.assertEqual("These values make no backups" in converted.report, backup is None)


class Spotahome(Case):
    def test_defaults(self):
        self.holds(convert(manifest("spotahome", "{}")), {
            "instances": 3, "image": {"tag": "6.2"}, "persistence": {"enabled": False}, "sentinel": {"enabled": True, "service": {"name": "rfs-db"}},
            "redis": {"parameters": {"save": "900 1 300 10"}, "users": {"default": {"password": False}}}})

    def test_sample(self):
        converted = convert(SAMPLES["spotahome"])
        self.holds(converted, {
            "redis/parameters": {"save": "600 1", "notify-keyspace-events": "Ex"}, "redis/minReplicas": 1,
            "redis/users/default": {"existingSecret": "carts-auth", "rules": "~* &* +@all -@admin -flushall"},
            "resources/requests/memory": "2Gi", "persistence/size": "4Gi", "podDisruptionBudget/enabled": False})
        self.refused(converted, "spec.redis.hostNetwork", "spec.redis.customConfig.replica-read-only", "spec.redis.extraContainers[1]")


class RabbitmqCluster(Case):
    def test_defaults(self):
        self.assertEqual(convert(manifest("rabbitmq", "{}")).values, {
            "fullnameOverride": "db", "instances": 1, "persistence": {"size": "10Gi"},
            "rabbitmq": {"additionalPlugins": ["rabbitmq_management"], "defaultUser": {"secretKeys": unittest.mock.ANY}},
            "resources": {"requests": {"cpu": "1", "memory": "2Gi"}, "limits": {"cpu": "2", "memory": "2Gi"}}})

    def test_sample(self):
        self.holds(convert(SAMPLES["rabbitmq_cluster"]), {
            "persistence/enabled": False, "rabbitmq/additionalPlugins": ["rabbitmq_management", "rabbitmq_shovel"], "resources/limits": {"memory": "3Gi"},
            "rabbitmq/parameters": {"consumer_timeout": "3600000", "loopback_users.guest": "false"}, "rabbitmq/defaultUser/name": "guest",
            "extraVolumeMounts": [{"name": "extra-definitions", "mountPath": "/definitions"}]})


class Bitnami(Case):
    def test_defaults(self):
        nano = {"requests": {"cpu": "100m", "memory": "128Mi"}, "limits": {"cpu": "150m", "memory": "192Mi"}}
        self.holds(convert("", "--bitnami", "postgresql"), {"instances": 1, "persistence/size": "8Gi", "resources": nano, "mainstay/durability": "async"})
        self.holds(convert("", "--bitnami", "redis"), {
            "instances": 4, "redis/parameters": {"appendonly": "yes", "save": ""},
            "redis/users/default/rules": "~* &* +@all -@admin -flushdb -flushall"})
        self.holds(convert("", "--bitnami", "rabbitmq"), {"instances": 1, "rabbitmq/defaultUser/name": "user", "resources/limits/memory": "384Mi"})

    def test_postgresql(self):
        converted = convert(SAMPLES["bitnami_postgresql"])
        self.holds(converted, {
            "instances": 3, "image/tag": "16.4", "mainstay/durability": "strict", "resources/limits/memory": "768Mi", "persistence/size": "12Gi",
            "postgresql/parameters/max_connections": "200", "postgresql/parameters/search_path": '"$user", public', "podLabels": {"tier": "database"},
            "postgresql/initScripts": {"pages.sql": 'SET ROLE "wiki";\nCREATE TABLE pages (id int);'}, "global/imageRegistry": "mirror.example.org"})
        self.refused(converted, "readReplicas.persistence.size", "primary.podLabels.release")

    def test_redis(self):
        self.holds(convert(SAMPLES["bitnami_redis"]), {
            "instances": 5, "image/tag": "7.2.10", "sentinel/names": ["queue"], "sentinel/existingSecret": "queue-auth",
            "redis/users/default/existingSecretKey": "redis-password", "redis/parameters/maxmemory": "1gb", "resources/limits/memory": "2Gi"})
        self.holds(convert("commonConfiguration: |\n  save 900 1\n  save 60 100\n"), {"redis/parameters/save": "900 1 60 100"})

    def test_valkey(self):
        alone = "{architecture: standalone, fullnameOverride: cache, auth: {existingSecret: login, existingSecretPasswordKey: word}, primary: {persistence: {size: 2Gi}}}"
        self.holds(convert(alone), {"engine": "valkey", "instances": 1, "persistence/size": "2Gi", "service/primary/name": "cache-primary",
                                    "redis/users/default/existingSecretKey": "word"})
        self.holds(convert("{sentinel: {enabled: true, primarySet: jobs}, auth: {existingSecret: login}}"), {
            "engine": "valkey", "instances": 3, "sentinel/names": ["jobs"], "redis/users/default/existingSecretKey": "valkey-password"})
        parent = convert("{postgresql: {auth: {database: git, username: git}}, valkey: {architecture: standalone, primary: {persistence: {size: 3Gi}}}}", "--new-cluster")
        self.holds(parent, {"valkey/engine": "valkey", "valkey/persistence/size": "3Gi"})
        self.assertIn("valkey-helm", convert("{auth: {enabled: true}, replica: {enabled: true, replicas: 2}, dataStorage: {enabled: true}}").report)

    def test_rabbitmq(self):
        self.holds(convert(SAMPLES["bitnami_rabbitmq"]), {
            "image/tag": "3.13-management", "podAntiAffinity": "none", "rabbitmq/definitionsSecret": {"name": "jobs-definitions", "key": "load_definition.json"},
            "rabbitmq/parameters/vm_memory_high_watermark.absolute": "512MiB", "rabbitmq/additionalPlugins": ["rabbitmq_management", "rabbitmq_shovel"]})

    def test_rabbitmq_keeps_its_limit_of_open_files(self):
        broker = "{clustering: {enabled: true}, extraEnvVars: [{name: TZ, value: UTC}], ulimitNofiles: %s}"
        zone = {"name": "TZ", "value": "UTC"}
        self.holds(convert(broker % '"200000"'), {"rabbitmq/extraEnv": [zone, {"name": "MAINSTAY_SHIM_OPEN_FILES", "value": "200000"}]})
        usual = convert(broker % "65535")
        self.holds(usual, {"rabbitmq/extraEnv": [zone]})
        self.assertRegex(usual.report, "not needed +ulimitNofiles: mainstay-shim raises")
        self.refused(convert(broker % "unlimited"), "ulimitNofiles")

    def test_keys_of_earlier_charts(self):
        self.holds(convert("{postgresqlUsername: old, postgresqlDatabase: old, replication: {enabled: true, readReplicas: 2}, persistence: {size: 3Gi}}"),
                   {"instances": 3, "persistence/size": "3Gi", "postgresql/databases": {"old": {"owner": "old"}}})
        self.holds(convert("{usePassword: false, cluster: {enabled: true, slaveCount: 2}}"), {"instances": 3, "redis/users/default/password": False})

    def test_a_key_that_bitnami_ignores_replaces_nothing(self):
        converted = convert("{primary: {persistence: {size: 3Gi}}, persistence: {size: 9Gi}}")
        self.holds(converted, {"persistence/size": "3Gi"})
        self.refused(converted, "persistence")

    def test_a_parent_chart(self):
        self.holds(convert(SAMPLES["parent_chart"]), {"postgresql/enabled": True, "postgresql/global": {"storageClass": "fast"}, "cache-redis/instances": 1})
        self.holds(convert(SAMPLES["parent_chart"], "--name", "postgresql", "--new-cluster"), {"postgresql/users/forum/existingSecret": "forum-db"})

    def test_flux_and_argo(self):
        flux = "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, spec: {chart: {spec: {chart: rabbitmq}}, values: {replicaCount: 5}}}"
        argo = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nspec:\n source:\n  chart: rabbitmq\n  helm:\n   values: |\n    replicaCount: 5\n"
        for source in flux, argo:
            self.holds(convert(source), {"instances": 5})
        self.assertIn("8  taken         spec.source.helm.values.replicaCount", convert(argo).report)

    def test_a_release_tells_the_names_and_the_defaults_of_its_version(self):
        argo = ("{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: shop}, spec: {sources: "
                "[{ref: files}, {chart: postgresql, targetRevision: %s, helm: {valuesObject: {auth: {database: a}}}}]}}")
        self.holds(convert(argo % "12.5.1"), {"fullnameOverride": "shop-postgresql", "resources/limits/memory": None})
        self.holds(convert(argo % "15.0.0"), {"resources/limits/memory": "192Mi"})
        self.assertEqual(["Check `resources`" in convert(argo % version).report for version in ("15.0.0", "HEAD")], [False, True])
        elsewhere = convert(argo.replace("valuesObject: {auth: {database: a}}", "valueFiles: [$files/a.yaml]") % "15.0.0")
        self.assertIn("the values are in spec.sources[1].helm.valueFiles", elsewhere.report)


class NotAsItWas(Case):
    """What would be copied well, and then fail."""

    def test_scripts(self):
        for sql, fails in (("CREATE ROLE app", True), ("create database \\\"app\\\"", True), ("CREATE EXTENSION IF NOT EXISTS vector", True),
                           ("ALTER SYSTEM SET work_mem = 1000", True), ("CREATE ROLE other", False), ("CREATE EXTENSION citext", False)):
            converted = convert(manifest("cnpg", f'{{bootstrap: {{initdb: {{postInitSQL: ["{sql}"]}}}}}}'))
            self.assertEqual(converted.verdicts.get("(10-postgres.sql)"), "not possible" if fails else None, sql)

    def test_passwords_of_the_broker_reach_no_config_map(self):
        lines = "\\n".join(f"{key} = hunter2" for key in ("mqtt.default_pass", "ssl_options.password", "default_users.bob.password", "management.oauth_client_secret"))
        converted = convert(manifest("rabbitmq", f'{{rabbitmq: {{additionalConfig: "{lines}"}}}}'))
        self.assertNotIn("hunter2", converted.text + converted.report)
        self.assertEqual(converted.at("rabbitmq/defaultUser/secretKeys/connection_string"), "{uri}")

    def test_no_member_waits_for_a_sentinel(self):
        term = "{topologyKey: a, labelSelector: {matchLabels: {app.kubernetes.io/name: db, app.kubernetes.io/component: sentinel}}}"
        converted = convert(manifest("spotahome", f"{{redis: {{affinity: {{podAffinity: {{requiredDuringSchedulingIgnoredDuringExecution: [{term}]}}}}}}}}"))
        self.assertNotIn("affinity", converted.values)

    def test_an_empty_class_is_not_the_default_one(self):
        self.holds(convert(manifest("cnpg", "{storage: {size: 1Gi, pvcTemplate: {storageClassName: ''}}}")), {"persistence/storageClass": "-"})

    def test_a_variable_does_not_cost_the_backups(self):
        converted = convert(manifest("cnpg", "{backup: {barmanObjectStore: {destinationPath: 's3://a/', endpointURL: 'https://s3.${DOMAIN}'}}}"))
        self.assertEqual(converted.status, 2)
        self.assertRegex(converted.report, "endpointURL .* fill in the file's variables first")

    def test_one_name_in_two_namespaces(self):
        both = "---\n".join(manifest("rabbitmq", "{}", f"db, namespace: {space}") for space in "ab")
        self.assertEqual(list(convert(both).values), ["db-a", "db-b"])
        self.assertIn("give --name one of: db-a, db-b", convert(both, "--name", "db").report)


class Poolers(Case):
    def test_both_operators(self):
        self.holds(convert(SAMPLES["poolers"]), {
            "shop/pool": {"enabled": True, "instances": 3, "size": 15, "maxClients": 10000, "parameters": {"max_db_connections": 30}, "service": {"name": "shop-pooler"},
                          "resources": {"requests": {"cpu": "300m", "memory": "1Gi"}, "limits": {"memory": None}}},
            "orders/pool/service": {"name": "orders-bouncer", "type": "NodePort"}, "orders/pool/size": 10, "orders/pool/maxClients": 1000,
            "orders/pool/parameters": {"query_wait_timeout": "60"}, "orders/pool/resources/limits/cpu": "1"})
        for spec in ("{enableConnectionPooler: true}", "{connectionPooler: {}}"):
            self.holds(convert(manifest("zalando", spec)), {"pool/instances": 2, "pool/size": 15})

    def test_session_mode_and_replicas(self):
        def changed(old, new):
            return convert(SAMPLES["poolers"].read_text().replace(old, new))
        converted = changed("    poolMode: transaction\n", "")  # CloudNativePG's default
        self.holds(converted, {"orders/pool/session/enabled": True, "orders/pool/session/size": 10, "orders/pool/session/service/name": "orders-bouncer"})
        self.assertNotIn("enabled", converted.at("orders/pool"))
        self.holds(changed("type: rw", "type: ro"), {"orders/pool/replicas/mode": "transaction", "orders/pool/replicas/instances": 3})
        self.holds(changed("  connectionPooler:\n    numberOfInstances: 3\n    mode: transaction",
                           "  enableReplicaConnectionPooler: true\n  connectionPooler:\n    numberOfInstances: 3\n    mode: session"),
                   {"shop/pool/session/instances": 3, "shop/pool/replicas/instances": 3, "shop/pool/replicas/mode": "session",
                    "shop/pool/replicas/service/name": "shop-pooler-repl"})

    def test_none_that_would_change_what_clients_get(self):
        for name, old, new, words in (("shop", " mode: transaction", " mode: statement", "transaction or session mode"),
                                      ("shop", "  connectionPooler:", "  enableConnectionPooler: false\n  connectionPooler:", "has no pooler"),
                                      ("shop", "  connectionPooler:", "  patroni: {pg_hba: [host all all 10.0.0.0/8 md5]}\n  connectionPooler:", "rules on addresses"),
                                      ("orders", "type: rw", "type: r", "or to the replicas"),
                                      ("orders", 'server_login_retry: "5"', "client_tls_sslmode: require", "rules of its own")):
            converted = convert(SAMPLES["poolers"].read_text().replace(old, new))
            self.assertNotIn("pool", converted.at(name))
            self.assertIn(words, converted.report)


if __name__ == "__main__":
    unittest.main()
