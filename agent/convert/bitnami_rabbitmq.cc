// The values of Bitnami's rabbitmq.
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "agent/convert/bitnami.h"
#include "agent/convert/settings.h"
#include "agent/convert/sources.h"
#include "agent/convert/words.h"

namespace mainstay::convert {
namespace {

constexpr char kBitnamiRabbitmqRules[] = R"(
replicaCount | number 1 16 | instances
auth.securePassword auth.updatePassword | skip | the password is what its Secret says at each start
auth.enableLoopbackUser | no | set loopback_users.NAME in rabbitmq.parameters
usePasswordFiles | skip | passwords are always files
clustering.enabled clustering.addressType clustering.name | skip | the agents form the cluster
clustering.rebalance | differs | the leaders of queues are always rebalanced after a restart
clustering.forceBoot | no | a broker that starts without the others can lose messages
queue_leader_locator queue_master_locator | text | rabbitmq.parameters.
logs | skip | the agent writes the log to its output
maxAvailableSchedulers onlineSchedulers | no | the chart sets the arguments of Erlang
communityPlugins | no | nothing is downloaded; name an image that has the plugins
initScripts* | no | mainstay-shim starts the server; declare users and queues in rabbitmq.topology
tcpListenOptions ldap *onfigurationExistingSecret | no | put its settings into rabbitmq.parameters
advancedConfiguration | no | put it into a ConfigMap, and mount that in /etc/rabbitmq by extraVolumes and extraVolumeMounts
featureFlags | no | run `mainstay broker flags --enable`
extraSecrets* | no | the values hold no passwords; create these Secrets yourself
servicenameOverride | no | the headless Service is named after the cluster
ingress | no | the chart makes no Ingress; put one for the port 15672 into extraDeploy
)";

void BitnamiBrokerSecrets(Conversion* c, Field auth) {
  TakeBrokerUser(c, auth["username"]);
  if (c->Take(auth["existingPasswordSecret"], "text", "rabbitmq.defaultUser.existingSecret")) {
    if (!c->Take(auth["existingSecretPasswordKey"], "text", "rabbitmq.defaultUser.existingSecretKey"))
      c->SetText("rabbitmq.defaultUser.existingSecretKey", "rabbitmq-password");
    Skip(auth["password"], "existingPasswordSecret replaces it");
  } else {
    KeepSecret(c, &c->values.At("rabbitmq.defaultUser"), "rabbitmq-password");
    BitnamiPassword(c, auth["password"], "rabbitmq.defaultUser.existingSecret");
  }
  if (c->Take(auth["existingErlangSecret"], "text", "rabbitmq.cookie.existingSecret") &&
      !c->Take(auth["existingSecretErlangKey"], "text", "rabbitmq.cookie.existingSecretKey"))
    c->SetText("rabbitmq.cookie.existingSecretKey", "rabbitmq-erlang-cookie");
  Change(auth["erlangCookie"], "it is not copied; only the new members need their cookie");
  if (!TakeCertificates(c, auth["tls"], "rabbitmq.tls.secretName")) return;
  if (c->Flag(auth["tls.existingSecretFullChain"]))
    return Accept(auth["tls.existingSecretFullChain"], "there is no rabbitmq.tls.caSecretName");
  c->SetText("rabbitmq.tls.caSecretName", c->Value("rabbitmq.tls.secretName").text());
  c->AddDefaults(auth["tls"], "{failIfNoPeerCert: true, sslOptionsVerify: verify_peer}");
  for (const auto& [key, name] : {std::pair("tls.failIfNoPeerCert", "ssl_options.fail_if_no_peer_cert"),
                                  std::pair("tls.sslOptionsVerify", "ssl_options.verify")}) {
    c->values.At("rabbitmq.parameters").Put(name, Node::String(auth[key].text()));
    Accept(auth[key], absl::StrCat("rabbitmq.parameters.", name));
  }
}

void BitnamiDefinitions(Conversion* c, Field load) {
  if (!c->Flag(load["enabled"])) return Skip(load, "it is off");
  const Field secret = load["existingSecret"];
  if (!secret || c->root["extraSecrets"].Key(secret.text())) {
    c->steps.emplace_back(
        "Put the definitions into a Secret, without templates, and name it in rabbitmq.definitionsSecret.");
    return Reject(load, "its Secret is not copied from the values; see rabbitmq.definitionsSecret");
  }
  if (!c->Take(secret, "text", "rabbitmq.definitionsSecret.name")) return;
  const std::string file = load["file"] ? load["file"].text() : "load_definition.json",
                    key = file.substr(file.rfind('/') + 1);
  if (!ConsistsOf(key, "-._")) c->Wrong(load["file"], "the path of a file");
  c->SetText("rabbitmq.definitionsSecret.key", key);
  for (const View field : {"enabled", "file"}) Accept(load[field], "rabbitmq.definitionsSecret");
}

// Call after extraEnvVars was taken, which replaces the list.
void BitnamiOpenFiles(Conversion* c, Field limit) {
  constexpr int64_t kShimDefault = 65536, kShimMaximum = 16777216;
  if (!limit || c->IsTemplate(limit)) return;
  int64_t files = 0;
  if (!absl::SimpleAtoi(limit.text(), &files) || files > kShimMaximum)
    return Refuse(limit, "set MAINSTAY_SHIM_OPEN_FILES in rabbitmq.extraEnv to a number up to 16777216");
  if (files <= kShimDefault)
    return Skip(limit, "mainstay-shim raises the limit of open files to at least 65536");
  c->values.At("rabbitmq.extraEnv")
      .Append(Node::Map({{"name", "MAINSTAY_SHIM_OPEN_FILES"}, {"value", absl::StrCat(files)}}));
  Accept(limit, "MAINSTAY_SHIM_OPEN_FILES in rabbitmq.extraEnv");
}

}  // namespace

void FromBitnamiRabbitmq(Conversion* c) {
  const Field root = c->root;
  BitnamiBegin(c);
  c->AddDefaults(root,
                 "{replicaCount: 1, auth: {username: user}, plugins: rabbitmq_management, clustering: "
                 "{partitionHandling: autoheal}}");
  BitnamiBrokerSecrets(c, root["auth"]);
  BitnamiDefinitions(c, root["loadDefinition"]);
  c->Set("rabbitmq.additionalPlugins", Node::List());
  for (const View key : {"plugins", "extraPlugins"}) TakePlugins(c, root[key]);
  const Field partitions = root["clustering.partitionHandling"], mark = root["memoryHighWatermark"];
  if (partitions.text() == "autoheal")
    Change(partitions, "pause_minority instead of autoheal, which discards the writes of one side");
  c->Take(partitions, "oneof pause_minority ignore", "rabbitmq.parameters.cluster_partition_handling");
  if (!c->Flag(mark["enabled"])) {
    Skip(mark, "it is off");
  } else if (const std::string type = mark["type"] ? mark["type"].text() : "relative";
             IsOneOf(type, "relative absolute")) {
    const std::string value = mark["value"] ? mark["value"].text() : "0.4";
    // The chart takes Kubernetes' Mi and Gi, RabbitMQ wants MiB and GiB.
    c->values.At("rabbitmq.parameters")
        .Put("vm_memory_high_watermark." + type,
             Node::String(absl::EndsWith(value, "i") ? value + "B" : value));
    for (const View key : {"enabled", "type", "value"}) Accept(mark[key], "rabbitmq.parameters");
  }
  for (const View key : {"configuration", "extraConfiguration"}) TakeParameters(c, root[key]);
  BitnamiService(c, root["service"], "amqp", "service.client");
  KeepDefaultServiceName(c, "service.client");
  c->Apply(root, kBitnamiRabbitmqRules);
  BitnamiPods(c, root, "micro");
  BitnamiOpenFiles(c, root["ulimitNofiles"]);
  BitnamiEnd(c);
}

}  // namespace mainstay::convert
