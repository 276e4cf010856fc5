# The cluster that people bring from RabbitMQ's operator, as values of this chart: three members with volumes, resources, more plugins, settings and TLS.
# The comments name the fields of a `rabbitmq.com/v1beta1` RabbitmqCluster; the other fields follow at the end.
#   helm install rabbitmqcluster oci://REGISTRY/rabbitmq -f rabbitmqcluster-style.yaml

instances: 3 # spec.replicas

image: # spec.image: rabbitmq:3-management. 3.10 or later; an image for Alpine needs its uid and gid
  tag: 3-management

persistence: # spec.persistence
  storageClass: fast # storageClassName
  size: 20Gi # storage

resources: # spec.resources; the agent has its own, mainstay.resources
  requests: {cpu: 500m, memory: 1Gi}
  limits: {cpu: "1", memory: 2Gi}

rabbitmq:
  # Prometheus and the event exchange are always enabled; rabbitmq_peer_discovery_k8s is refused.
  additionalPlugins: # spec.rabbitmq.additionalPlugins; the operator adds management by itself
    - rabbitmq_management
    - rabbitmq_shovel
    - rabbitmq_shovel_management
  parameters: # spec.rabbitmq.additionalConfig: KEY = VALUE becomes KEY: "VALUE"
    vm_memory_high_watermark.relative: "0.6"
    consumer_timeout: "3600000"
    log.console.level: info
  tls: # spec.tls, for AMQP (5671) and management (15671). Other plugins: rabbitmq.parameters and additionalPorts
    secretName: rabbitmq-tls
    caSecretName: ""
    disableNonTLSListeners: false

podAntiAffinity: soft # spec.affinity: `affinity` takes it as it is

mainstay:
  podMonitor: {enabled: true} # rabbitmq_prometheus behind the agent, which answers when the broker does not

# The other fields of a RabbitmqCluster, and their values here:
#   imagePullSecrets, affinity, tolerations    the same names at the top; pods are spread over nodes and zones by default
#   service.type, .annotations                 service.client.type, .annotations
#   service.ipFamilyPolicy                     service.client.ipFamilyPolicy; for IPv6 pods, ipFamily
#   persistence.emptyDir, storage: 0           persistence: {enabled: false, emptyDir: {...}}
#   rabbitmq.advancedConfig, erlangInetConfig  extraVolumes and extraVolumeMounts (/etc/rabbitmq/advanced.config)
#   rabbitmq.envConfig                         rabbitmq.extraEnv, with RABBITMQ_ before each name
#   secretBackend.externalSecret               rabbitmq.defaultUser.existingSecret, rabbitmq.cookie.existingSecret
#   secretBackend.vault                        not supported; podAnnotations for its injector
#   terminationGracePeriodSeconds (a week)     computed: mainstay.shim.termWait (300) + .stopTimeout (60) + 15
#   delayStartSeconds                          not needed
#   skipPostDeploySteps                        queue leaders are rebalanced after every restart
#   autoEnableAllFeatureFlags                  not supported: run `mainstay broker flags --enable` after an upgrade
#   override.service, override.statefulSet     podLabels, podAnnotations, nodeSelector, priorityClassName, extraContainers, extraVolumes, ...;
#                                              podManagementPolicy is always Parallel
#   (no field)                                 PodDisruptionBudget, NetworkPolicy, PodMonitor, definitions
