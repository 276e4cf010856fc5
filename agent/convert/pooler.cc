#include "agent/convert/pooler.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "agent/convert/cloudnative_pg_backup.h"
#include "agent/convert/pods.h"
#include "agent/convert/sources.h"
#include "agent/convert/words.h"

namespace mainstay::convert {
namespace {

constexpr char kZalandoPoolerRules[] = R"(
schema user | skip | the agent keeps the role mainstay_pool and its function
dockerImage | differs | the pool needs PgBouncer 1.26.1 or newer; see pool.image
)";

constexpr char kCnpgPoolerRules[] = R"(
instances | number 1 16 |
pgbouncer.parameters.default_pool_size | number 1 10000 | size
pgbouncer.parameters.max_client_conn | number 1 100000 | maxClients
pgbouncer.parameters.auth_* pgbouncer.parameters.*_users pgbouncer.parameters.*_sslmode pgbouncer.parameters.*file
  pgbouncer.parameters.server_login_retry pgbouncer.parameters.pool_mode pgbouncer.parameters.disable_pqexec
  | no | Mainstay sets this itself
pgbouncer.paused | no | Mainstay pauses the pool itself, during a switchover
pgbouncer.*Secret | no | the pool has the servers' certificate, and logs in as mainstay_pool
pgbouncer.image* | differs | the pool needs PgBouncer 1.26.1 or newer; see pool.image
template.metadata.labels | strings | podLabels
template.metadata.annotations | strings | podAnnotations
template.spec.nodeSelector | strings |
template.spec.tolerations | objects |
template.spec.affinity.nodeAffinity | object | affinity.
template.spec.affinity template.spec.topologySpreadConstraints | differs | the chart spreads the pool's pods; see pool.affinity
template | no | the pool's pods have no such setting
deploymentStrategy | differs | a pod of the pool is updated when you delete it
monitoring | differs | mainstay.podMonitor covers the pool, whose metrics have pgbouncer_exporter's names
)";

// The values of the chart's pool for this purpose.
std::string PoolValues(bool replicas, View mode) {
  if (replicas) return "pool.replicas";
  return mode == "session" ? "pool.session" : "pool";
}

// Why no pool can replace a pooler of this mode, or "".
std::string PoolBlocker(Conversion* c, View mode) {
  if (!IsOneOf(mode, "transaction session"))
    return "a pool has transaction or session mode; see pool.enabled";
  for (const Field line : c->Value("postgresql.hba").Elements()) {
    const std::vector<std::string> fields = Words(line.text());
    if (fields.size() < 5 || !absl::StartsWith(fields[0], "host") || fields[1] == "replication") continue;
    if (!IsOneOf(fields[3], "all 0.0.0.0/0 ::/0"))
      return "postgresql.hba has rules on addresses, which clients of a pool would bypass; see pool.enabled";
    if (fields[0] != "host" && !c->Value("tls.required"))
      return "clients of a pool would bypass the rules on TLS in postgresql.hba; see tls.required and "
             "pool.enabled";
  }
  return "";
}

void EnablePool(Conversion* c, const std::string& pool, View mode) {
  const bool first =
      !c->Value("pool.enabled") && !c->Value("pool.session.enabled") && !c->Value("pool.replicas.enabled");
  c->SetPlain(pool + ".enabled", "true");
  if (pool == "pool.replicas") {
    c->SetText("pool.replicas.mode", std::string(mode));
    c->Remark(Verdict::kChanged, pool, "it leads to the primary while no standby streams");
  }
  if (!first) return;
  c->Remark(Verdict::kChanged, "pool", "superusers and replication roles cannot log in through it");
  if (c->Value("postgresql.serverTlsSecret"))
    c->Step("Check that the Secret of postgresql.serverTlsSecret has ca.crt, or set pool.verifyCa=false.");
}

std::string CnpgMode(Field spec) {
  const Field mode = spec["pgbouncer.poolMode"];
  return mode ? std::string(mode.text()) : "session";
}

std::string CnpgPool(Field spec) { return PoolValues(spec["type"].text() == "ro", CnpgMode(spec)); }

std::string CnpgPoolerBlocker(Conversion* c, Field spec) {
  if (spec["type"] && !IsOneOf(spec["type"].text(), "rw ro"))
    return "a pool leads to the primary or to the replicas; use service.any";
  if (c->Value(CnpgPool(spec) + ".enabled"))
    return "the chart has one pool of each kind, and another Pooler has become " + CnpgPool(spec);
  const Field own = spec["pgbouncer"];
  if (own["pg_hba"] || own["authQuery"] || IsOneOf(own["parameters.auth_type"].text(), "cert ldap pam") ||
      IsOneOf(own["parameters.client_tls_sslmode"].text(), "require verify-*"))
    return "it has rules of its own for logins, which the pool would not enforce; see pool.enabled and "
           "tls.required";
  return PoolBlocker(c, CnpgMode(spec));
}

void TakeCnpgPooler(Conversion* c, Field spec, const std::string& name) {
  const std::string pool = CnpgPool(spec);
  EnablePool(c, pool, CnpgMode(spec));
  c->AddDefaults(spec, "instances: 1");
  for (const View key : {"type", "pgbouncer.poolMode"}) Accept(spec[key], pool + ".enabled");
  if (IsServiceName(name)) c->SetText(pool + ".service.name", name);
  for (const View part : {"serviceTemplate.metadata", "serviceTemplate.spec"})
    c->Apply(spec[part], kServiceRules, pool + ".service.");
  for (const Field container : spec["template.spec.containers"].Elements()) {
    if (container["name"].text() != "pgbouncer") continue;
    Accept(container["name"], pool);
    Change(container["image"], "the pool needs PgBouncer 1.26.1 or newer; see pool.image");
    if (container["resources"]) TakeResources(c, container["resources"], pool + ".");
  }
  c->Apply(spec, kCnpgPoolerRules, pool + ".");
  for (const Field parameter : spec["pgbouncer.parameters"].Entries()) {
    if (ConsistsOf(parameter.key(), "_")) c->Take(parameter, "text", pool + ".parameters." + parameter.key());
  }
}

void TakeZalandoPool(Conversion* c, Field pooler, const std::string& pool, View mode) {
  EnablePool(c, pool, mode);
  KeepServiceName(c, pool + ".service", "", pool == "pool.replicas" ? "-pooler-repl" : "-pooler");
  // The operator divides them among its pods, and gives each role half of a pod's share.
  const int instances = std::max(1, c->Number(pooler["numberOfInstances"], 2));
  const int share = std::clamp(c->Number(pooler["maxDBConnections"], 60) / instances, 2, 10000);
  c->SetPlain(pool + ".size", absl::StrCat(share / 2));
  c->Write(pooler["maxDBConnections"], pool + ".parameters.max_db_connections",
           Node::Plain(absl::StrCat(share)), "that is each pod's share, and " + pool + ".size is half of it");
  c->SetPlain(pool + ".maxClients", "10000");
  c->Remark(Verdict::kDefault, "max_client_conn", pool + ".maxClients = 10000");
  c->Take(pooler["numberOfInstances"], "number 1 16", pool + ".instances");
}

}  // namespace

void TakeZalandoPooler(Conversion* c, Field spec) {
  // The section alone switches it on, too.
  const bool primary = c->Flag(spec["enableConnectionPooler"], spec["connectionPooler"].IsMap());
  const bool replicas = c->Flag(spec["enableReplicaConnectionPooler"], false);
  if (!primary) c->Apply(spec, "enableConnectionPooler | skip | the primary has no pooler");
  if (!replicas) c->Apply(spec, "enableReplicaConnectionPooler | skip | the replicas have no pooler");
  if (!primary && !replicas) return c->Apply(spec, "connectionPooler | skip | the primary has no pooler");
  const Field given = spec["connectionPooler.mode"];
  const std::string mode = given ? std::string(given.text()) : "transaction";
  if (const std::string why = PoolBlocker(c, mode); !why.empty()) {
    if (primary) Reject(spec["enableConnectionPooler"], why);
    if (replicas) Reject(spec["enableReplicaConnectionPooler"], why);
    return Reject(spec["connectionPooler"], why);
  }
  c->AddDefaults(spec, "connectionPooler: {numberOfInstances: 2, maxDBConnections: 60}");
  const Field pooler = spec["connectionPooler"];
  if (primary) {
    TakeZalandoPool(c, pooler, PoolValues(false, mode), mode);
    Accept(spec["enableConnectionPooler"], PoolValues(false, mode) + ".enabled");
  }
  if (replicas) {
    TakeZalandoPool(c, pooler, PoolValues(true, mode), mode);
    Accept(spec["enableReplicaConnectionPooler"], "pool.replicas.enabled");
    if (const Field instances = c->Value(PoolValues(false, mode) + ".instances"))
      c->SetPlain("pool.replicas.instances", std::string(instances.text()));
  }
  Accept(pooler["mode"], PoolValues(!primary, mode) + ".enabled");
  if (pooler["resources"]) TakeResources(c, pooler["resources"], "pool.");
  c->Apply(pooler, kZalandoPoolerRules, "pool.");
  if (!c->Value("tls.required"))
    c->Remark(Verdict::kChanged, "pooler's TLS", "the pool also accepts plain text; see tls.required");
}

void TakeCnpgPoolers(Conversion* c) {
  for (const Field spec : Companions(c, "Pooler", "spec.cluster.name", c->root["metadata.name"].text())) {
    if (const std::string why = CnpgPoolerBlocker(c, spec); !why.empty()) {
      Reject(spec, why);
      continue;
    }
    for (const Field document : c->documents) {
      if (document["spec"].node() == spec.node()) TakeCnpgPooler(c, spec, document["metadata.name"].text());
    }
  }
}

}  // namespace mainstay::convert
