// The values of Bitnami's postgresql, also with the main keys of its versions up to 10.
#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "agent/convert/bitnami.h"
#include "agent/convert/ldap.h"
#include "agent/convert/postgres.h"
#include "agent/convert/settings.h"
#include "agent/convert/sources.h"
#include "agent/convert/words.h"

namespace mainstay::convert {
namespace {

constexpr char kBitnamiPostgresqlRules[] = R"(
primary.name readReplicas.name replication.applicationName | skip | the members are named after the cluster
primary.existing*Configmap | no | put its settings into postgresql.parameters and postgresql.hba
primary.initdb.scriptsConfigMap initdbScriptsConfigMap | text | postgresql.initScriptsConfigMap | they run as the superuser
primary.initdb.scriptsSecret initdbScriptsSecret | text | postgresql.initScriptsSecret | they run as the superuser
primary.initdb.user primary.initdb.password | skip | the scripts need no login
primary.initdb.postgresqlWalDir postgresqlDataDir | skip | the chart lays out its volume itself
primary.preInitDb | no | mainstay-shim starts the server; use extraInitContainers
primary.standby | no | a cluster cannot follow another server; this one starts empty, and takes writes
auth.replication* auth.secretKeys.replicationPasswordKey replication.user replication.password
  | skip | the members replicate as postgresql.replicationRole, with a generated password
auth.metrics* auth.secretKeys.metricsPasswordKey | skip | the agent collects the metrics
auth.usePasswordFiles | skip | passwords are always files
auth.enablePostgresUser auth.postgresPassword auth.secretKeys.adminPasswordKey postgresqlPostgresPassword
  global.postgresql.auth.postgresPassword global.postgresql.auth.secretKeys.adminPasswordKey
  | no | the superuser cannot log in over the network; declare a role with the option superuser in postgresql.users
global.postgresql.service.ports.postgresql | number 1 65535 | service.primary.port
shmVolume.sizeLimit | size | shmSize
containerPorts | differs | the pods listen on 5432
shmVolume.enabled | differs | the pods always have /dev/shm
passwordUpdateJob | skip | the agent changes a password when its Secret does
audit.pgAudit* | no | upstream's image lacks pgaudit
)";

constexpr char kAuditRules[] = R"(
logHostname | flag | log_hostname
logConnections | flag | log_connections
logDisconnections | flag | log_disconnections
clientMinMessages | text | client_min_messages
logTimezone | text | log_timezone
logLinePrefix | differs | the agent writes the log as JSON
)";

void BitnamiRole(Conversion* c) {
  const Field root = c->root;
  // Those below global.postgresql win.
  const auto auth = [&](View path, View old_key) {
    const Field shared = root["global.postgresql.auth"][path], own = root["auth"][path].Or(root.Key(old_key));
    if (shared) Skip(own, "global.postgresql.auth replaces it");
    return shared.Or(own);
  };
  const Field user = auth("username", "postgresqlUsername"),
              database = auth("database", "postgresqlDatabase");
  const Field password = auth("password", "postgresqlPassword"),
              secret = auth("existingSecret", "existingSecret");
  const Field key = auth("secretKeys.userPasswordKey", "");
  const std::string name = c->IsTemplate(user) ? "" : user.text();
  Node* const role = name.empty() ? nullptr : AddRole(c, user, name);
  const bool has_role = role != nullptr;
  if (has_role) {
    AddOnce(&role->Key("options"), "createdb");
    Accept(user, "postgresql.users, with createdb as in Bitnami's image");
    if (secret && !c->IsTemplate(secret)) {
      role->Put("existingSecret", Node::String(secret.text()));
      if (key || secret.node()->path.find("auth.") == std::string::npos)
        role->Put("existingSecretKey", Node::String(key ? key.text() : "postgresql-password"));
      for (const Field field : {secret, key}) Accept(field, "the user's existingSecret in postgresql.users");
      Skip(password, "existingSecret replaces it");
    } else {
      KeepSecret(c, role, "password");
      BitnamiPassword(c, password, "the user's existingSecret");
      Skip(key, "there is no existingSecret");
    }
  } else {
    for (const Field field : {password, secret, key}) Refuse(field, "there is no role but the superuser");
    c->steps.emplace_back(
        "Declare a role for your applications in postgresql.users: the superuser cannot log in over the "
        "network.");
    c->Step(kKeepPostgresLogin);
  }
  if (database && !c->IsTemplate(database) &&
      AddDatabase(c, database, database.text(), has_role ? name : "") != nullptr)
    Accept(database, "postgresql.databases");
}

void BitnamiScripts(Conversion* c, Field scripts) {
  // Bitnami's image runs SQL as the application's role, which so owns the tables.
  const std::vector<Field> roles = c->Value("postgresql.users").Entries();
  const bool as_role = !roles.empty() && c->root["primary.initdb.user"].text() != "postgres";
  const std::string first = as_role ? absl::StrCat("SET ROLE \"", roles[0].key(), "\";\n") : "";
  for (const Field script : scripts.Entries()) {
    const std::string name = script.key();
    if (!script || c->IsTemplate(script)) continue;
    if (!ConsistsOf(name, "._-") || name[0] == '.' || !IsOneOf(name, "*.sql *.sh") ||
        !script.node()->IsScalar()) {
      Refuse(script, "postgresql.initScripts takes texts named NAME.sql or NAME.sh");
    } else if (absl::EndsWith(name, ".sql")) {
      c->values.At("postgresql.initScripts").Put(name, Node::String(first + script.text()));
      Accept(script, "postgresql.initScripts");
    } else if (absl::StrContains(script.text(), "bitnami") ||
               absl::StrContains(script.text(), "POSTGRESQL_")) {
      Refuse(script,
             "it uses files or variables of Bitnami's image; adapt it, and add it to postgresql.initScripts");
    } else {
      c->values.At("postgresql.initScripts").Put(name, Node::String(script.text()));
      Change(script,
             "postgresql.initScripts; psql connects as the superuser, and no variable holds a password");
    }
  }
}

void BitnamiDurability(Conversion* c, Field replication, bool replicated) {
  const Field commit = replication["synchronousCommit"], count = replication["numSynchronousReplicas"];
  const bool waits =
      replicated && c->Number(count, 0) > 0 && commit && !commit.IsFalse() && commit.text() != "local";
  c->SetText("mainstay.durability", waits ? "strict" : "async");
  if (!commit && !count) c->Remark(Verdict::kDefault, "synchronousCommit", "mainstay.durability = async");
  if (waits) c->Take(count, "number 1 15", "mainstay.syncCount");
  if (waits && commit.text() == "remote_apply")
    c->SetText("postgresql.parameters.synchronous_commit", "remote_apply");
  for (const Field field : {commit, count})
    Settle(field, replicated ? Verdict::kTaken : Verdict::kNotNeeded,
           replicated ? "mainstay.durability" : "there is one member");
}

void BitnamiDumps(Conversion* c, Field backup) {
  if (!c->Flag(backup["enabled"])) return Skip(backup, "it is off");
  c->AddDefaults(backup, "cronjob: {schedule: '@daily', storage: {size: 8Gi}}");
  const Field size = backup["cronjob.storage.size"], storage_class = backup["cronjob.storage.storageClass"];
  if (Amount(size.text()) < 0) c->Wrong(size, "a quantity such as 10Gi");
  TakeSchedule(c, backup["cronjob.schedule"], "backup.dumps.interval");
  ProvideStorage(c, size.text(), storage_class.text());
  if (c->Value("backup.existingClaim")) {
    for (const Field field : {size, storage_class}) Accept(field, "the claim in extraDeploy");
  }
  Accept(backup["enabled"], "backup.dumps");
  Change(backup["cronjob"], "there is no CronJob: the agent makes the dumps, and sends them to backup.url");
}

void BitnamiServerTls(Conversion* c, Field tls) {
  const bool enabled = tls["enabled"].IsTrue();
  if (enabled && tls["autoGenerated"].IsTrue() && !tls["existingSecret"].Or(tls["certificatesSecret"])) {
    for (const View key : {"enabled", "autoGenerated"}) Accept(tls[key], "postgresql.serverTls.generate");
    Refuse(tls, "a generated certificate has no such setting");
  } else if (TakeCertificates(c, tls, "postgresql.serverTlsSecret") && tls["certCAFilename"]) {
    c->Write(tls["certCAFilename"], "postgresql.parameters.ssl_ca_file",
             Node::String("/etc/mainstay/server-tls/" + tls["certCAFilename"].text()));
    if (const Field revoked = tls["crlFilename"])
      c->Write(revoked, "postgresql.parameters.ssl_crl_file",
               Node::String("/etc/mainstay/server-tls/" + revoked.text()));
  }
  Skip(tls["crlFilename"], "there is no CA for clients");
  if (enabled) ProvideCertificate(c);
}

void BitnamiHba(Conversion* c, Field pods) {
  const Field root = c->root, ldap = root["ldap"];
  if (const Field map = root["primary.existingConfigmap"].Or(root["configurationConfigMap"])) {
    c->Apply(root, "primary.pgHbaConfiguration pgHbaConfiguration ldap | no | the ConfigMap may replace it");
    return RejectOtherClients(c, map, "it is not read, and may have a pg_hba.conf");
  }
  TakeHba(c, root["primary.pgHbaConfiguration"].Or(root["pgHbaConfiguration"]), true);
  if (c->Value("postgresql.hba")) return Skip(ldap, "pgHbaConfiguration replaces it");
  if (root["tls.enabled"].IsTrue() && root["tls.certCAFilename"]) {
    // With a CA, Bitnami's image has clients with TLS log in by certificate.
    Node rule = Node::String("hostssl all all all cert");
    TakeHba(c, Field(&rule), false);
    c->Remark(rule.items[0].verdict, "clients' certificates", rule.items[0].note);
  }
  if (!ldap["enabled"] || ldap["enabled"].IsFalse()) Skip(ldap, "it is off");
  for (const Field variable : pods["extraEnvVars"].Elements()) {
    if (!IsOneOf(variable["name"].text(), "POSTGRESQL_ENABLE_LDAP POSTGRESQL_LDAP_* POSTGRESQL_PGHBA_*"))
      continue;
    RejectOtherClients(c, variable, "Bitnami's image made pg_hba.conf with it");
    Reject(ldap, "a part of it is in extraEnvVars");
  }
  if (pods["extraEnvVarsSecret"].Or(pods["extraEnvVarsCM"])) {
    if (IsOpen(ldap)) RejectOtherClients(c, ldap, "a part of it may be in variables that are not read");
    c->Step(
        "If your ConfigMap or Secret has variables for LDAP or pg_hba.conf, write their rules into "
        "postgresql.hba.");
  }
  if (IsOpen(ldap) && ldap["uri"].Or(ldap["url"])) {
    for (const Field field : ldap.Entries()) {
      if (!IsOneOf(field.key(), "enabled uri url")) Skip(field, "Bitnami's image reads only the URL");
    }
  }
  TakeLdap(c, ldap);
}

}  // namespace

void FromBitnamiPostgresql(Conversion* c) {
  const Field root = c->root;
  BitnamiBegin(c);
  // Up to version 10 the pods' settings were at the top.
  const bool old = !root["auth"] &&
                   (root["postgresqlUsername"] || root["postgresqlDatabase"] || root["postgresqlPassword"]);
  const bool replicated = IsReplicated(c, old ? root["replication.enabled"] : Field(), "standalone");
  c->AddDefaults(root, "{primary: {}, readReplicas: {replicaCount: 1}}");
  if (replicated)
    TakeInstances(c,
                  root["replication.readReplicas"]
                      .Or(root["replication.slaveReplicas"])
                      .Or(root["readReplicas.replicaCount"]),
                  1);
  const Field pods =
      old || (!root["primary"] && (root["persistence"] || root["resources"])) ? root : root["primary"];
  BitnamiRole(c);
  BitnamiScripts(c, root["primary.initdb.scripts"].Or(root["initdbScripts"]));
  BitnamiDurability(c, root["replication"], replicated);
  BitnamiServerTls(c, root["tls"]);
  c->Apply(root["audit"], kAuditRules, "postgresql.parameters.");
  for (const View key : {"primary.configuration", "primary.extendedConfiguration", "postgresqlConfiguration",
                         "postgresqlExtendedConf"})
    TakeParameters(c, root[key]);
  TakeLibraries(c, root["postgresqlSharedPreloadLibraries"]);
  BitnamiHba(c, pods);
  Node initdb = Literal("[--encoding=UTF8, --locale=en_US.UTF-8, --data-checksums]");
  const Field arguments = root["primary.initdb.args"];
  const std::vector<std::string> words = Words(arguments.text());
  if (arguments &&
      std::all_of(words.begin(), words.end(), [](const std::string& w) { return IsOneOf(w, "--* -k"); })) {
    for (const std::string& word : words) AddOnce(&initdb, word);
    Accept(arguments, "postgresql.initdb");
  }
  Refuse(arguments, "write each as --name=value in postgresql.initdb");
  c->Set("postgresql.initdb", std::move(initdb));
  c->Remark(Verdict::kDefault, "locale", "postgresql.initdb has --locale=en_US.UTF-8");
  BitnamiService(c, pods["service"], "postgresql", "service.primary");
  if (replicated) BitnamiService(c, root["readReplicas.service"], "postgresql", "service.replicas");
  if (replicated) KeepServiceName(c, "service.primary", "", "-primary");
  if (replicated) KeepServiceName(c, "service.replicas", "", "-read");
  if (!replicated) KeepDefaultServiceName(c, "service.primary");
  c->Apply(root, kBitnamiPostgresqlRules);
  BitnamiPods(c, pods, "nano");
  c->Apply(root["primary"], kPodRules);
  if (!replicated) Skip(root["readReplicas"], "there is one member");
  Skip(root["readReplicas.replicaCount"], "replication.readReplicas replaces it");
  BitnamiOtherPods(root["readReplicas"], root["primary"]);
  BitnamiDumps(c, root["backup"]);
  BitnamiEnd(c);
}

}  // namespace mainstay::convert
