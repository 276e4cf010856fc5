// A `RabbitmqCluster` of RabbitMQ's operator.
#include "agent/convert/pods.h"
#include "agent/convert/settings.h"
#include "agent/convert/sources.h"
#include "agent/convert/words.h"

namespace mainstay::convert {
namespace {

constexpr char kOperatorResources[] = R"(
resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {cpu: "2", memory: 2Gi}
)";

// What the operator's Secret has beyond the chart's keys.
constexpr char kOperatorSecretKeys[] = R"(
connection_string: "{uri}"
default_user.conf: "default_user = {username}\ndefault_pass = {password}\n"
)";

constexpr char kOperatorRules[] = R"(
replicas override.statefulSet.spec.replicas | number 1 16 | instances
persistence.storage | size | persistence.size
persistence.storageClassName | text | persistence.storageClass
persistence.emptyDir.medium | oneof Memory | persistence.emptyDir.medium
persistence.emptyDir.sizeLimit | size | persistence.emptyDir.sizeLimit
rabbitmq.advancedConfig rabbitmq.erlangInetConfig
  | no | put it into a ConfigMap, and mount that in /etc/rabbitmq by extraVolumes and extraVolumeMounts
rabbitmq.envConfig | no | it is a shell script; put its variables into rabbitmq.extraEnv, under names that begin with RABBITMQ_
secretBackend.vault | no | the chart reads Secrets; see rabbitmq.defaultUser.existingSecret
skipPostDeploySteps | no | the leaders of queues are always rebalanced after a restart
autoEnableAllFeatureFlags | no | run `mainstay broker flags --enable` after an upgrade
delayStartSeconds | skip | the agents form the cluster
override.service.spec.ports | no | the chart opens the ports of its plugins; see rabbitmq.additionalPorts
override.statefulSet.metadata.labels | strings | commonLabels | on every object
override.statefulSet.metadata.annotations | strings | commonAnnotations | on every object
override.statefulSet.spec.minReadySeconds | number 0 86400 | minReadySeconds
override.statefulSet.spec.updateStrategy.type | oneof RollingUpdate OnDelete | updateStrategy.
override.statefulSet.spec.updateStrategy.rollingUpdate.partition | number 0 16 | updateStrategy.
override.statefulSet.spec.persistentVolumeClaimRetentionPolicy.when* | oneof Retain Delete | persistence.
override.statefulSet.spec.podManagementPolicy | differs | it is always Parallel
override.statefulSet.spec.selector override.statefulSet.spec.serviceName | differs | the chart has its own
override.statefulSet.spec.volumeClaimTemplates | no | each member has one volume; see persistence
)";

constexpr char kBrokerContainerRules[] = R"(
name | skip | it says which container is meant
env | env | rabbitmq.extraEnv
envFrom | objects | rabbitmq.envFrom
volumeMounts | mounts | extraVolumeMounts
imagePullPolicy | oneof Always IfNotPresent Never | image.pullPolicy
securityContext | security |
ports | no | the chart opens the ports of its plugins; see rabbitmq.additionalPorts
*Probe | differs | the probes ask the agent; see mainstay.probes
command args lifecycle | no | mainstay-shim starts and stops the server
)";

void OperatorTemplate(Conversion* c, Field pod) {
  c->Apply(pod, R"(
metadata.labels | strings | podLabels
metadata.annotations | strings | podAnnotations
spec.volumes | volumes | extraVolumes
spec.securityContext | security |
)");
  TakeServiceAccount(c, pod["spec.serviceAccountName"]);
  for (const Field container : pod["spec.containers"].Elements()) {
    if (container["name"].text() != "rabbitmq") continue;
    c->Apply(container, kBrokerContainerRules);
    Refuse(container, "the chart has no such setting for the broker's container; see image and resources");
  }
  c->Take(pod["spec.containers"], "containers", "extraContainers");
  c->Apply(pod["spec"], kPodRules);
}

}  // namespace

void FromRabbitmqCluster(Conversion* c) {
  const Field spec = c->root["spec"];
  c->old_labels = Node::Map({{"app.kubernetes.io/name", c->name},
                             {"app.kubernetes.io/component", "rabbitmq"},
                             {"app.kubernetes.io/part-of", "rabbitmq"}});
  c->AddDefaults(spec, "{replicas: 1, persistence: {storage: 10Gi}}");
  // The API server fills in `resources` only if it is missing as a whole.
  if (!spec["resources"].IsMap()) c->AddDefaults(spec, kOperatorResources);
  TakeImage(c, spec["image"]);
  if (!spec["image"])
    c->Remark(Verdict::kChanged, "image",
              "it depends on the operator's version; you get the chart's, see image.tag");
  TakeResources(c, spec["resources"]);
  if (Amount(spec["persistence.storage"].text()) == 0) {
    c->Write(spec["persistence.storage"], "persistence.enabled", Node::Plain("false"));
  } else {
    Skip(spec["persistence.emptyDir"], "persistence.storage is not 0");
  }
  if (!c->Take(spec["tls.secretName"], "text", "rabbitmq.tls.secretName") && spec["secretBackend.vault.tls"])
    c->AskForCertificate("rabbitmq.tls.secretName");
  if (c->Value("rabbitmq.tls.secretName")) {
    c->Take(spec["tls.caSecretName"], "text", "rabbitmq.tls.caSecretName");
    c->Take(spec["tls.disableNonTLSListeners"], "flag", "rabbitmq.tls.disableNonTLSListeners");
  }
  c->Apply(spec["tls"], "caSecretName disableNonTLSListeners | no | there is no tls.secretName");
  c->Set("rabbitmq.additionalPlugins", Literal("[rabbitmq_management]"));
  c->Remark(Verdict::kDefault, "plugins", "rabbitmq.additionalPlugins has rabbitmq_management");
  TakePlugins(c, spec["rabbitmq.additionalPlugins"]);
  if (c->Value("rabbitmq.tls") && c->Value("rabbitmq.additionalPlugins").Elements().size() > 1)
    c->Remark(Verdict::kNotPossible, "TLS of plugins",
              "the chart sets TLS up for AMQP and management; for others see rabbitmq.parameters");
  TakeParameters(c, spec["rabbitmq.additionalConfig"]);
  if (c->Take(spec["secretBackend.externalSecret.name"], "text", "rabbitmq.defaultUser.existingSecret",
              "only its key password"))
    c->steps.emplace_back(
        "Set rabbitmq.defaultUser.name to the user name in the Secret of secretBackend.externalSecret.");
  if (!c->Value("rabbitmq.defaultUser"))
    c->Remark(Verdict::kChanged, "default user",
              "it has a new name and password, in a Secret of the same name");
  if (!c->Value("rabbitmq.defaultUser.existingSecret")) {
    c->Set("rabbitmq.defaultUser.secretKeys", Literal(kOperatorSecretKeys));
    if (HasLongName(*c)) c->SetText("rabbitmq.defaultUser.secretName", c->name + "-default-user");
  }
  KeepDefaultServiceName(c, "service.client");
  c->Remark(Verdict::kChanged, "metrics",
            "the agent serves them, and the Service has no port 15692; see mainstay.podMonitor");
  for (const View part : {"service", "override.service.metadata", "override.service.spec"})
    c->Apply(spec[part], kServiceRules, "service.client.");
  OperatorTemplate(c, spec["override.statefulSet.spec.template"]);
  c->Apply(spec, kPodRules);
  c->Apply(spec, kOperatorRules);
}

}  // namespace mainstay::convert
