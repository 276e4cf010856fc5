# The cluster that people bring from other operators, as values of this chart: three members with requests, an exporter, configuration of
# their own, a password. The comments name the fields of a `databases.spotahome.com/v1` RedisFailover; the other fields follow at the end.
#   helm install redisfailover oci://REGISTRY/redis -f spotahome-style.yaml

instances: 3 # redis.replicas

redis:
  parameters: # redis.customConfig: "KEY VALUE" becomes KEY: "VALUE", and `save ""` becomes save: ""
    maxmemory: 300mb
    maxmemory-policy: allkeys-lru
    save: "900 1 300 10"
    hz: 50
    timeout: 60
    tcp-keepalive: 60
    client-output-buffer-limit: normal 0 0 0
    slowlog-log-slower-than: 1000
    slowlog-max-len: 128
  users:
    default: {existingSecret: redis-auth} # auth.secretPath (key `password`); null and the line below: without a password, as without auth
    # default: {password: false}

resources: # redis.resources; the agent has its own, mainstay.resources
  requests: {cpu: 150m, memory: 400Mi}
  limits: {cpu: 400m, memory: 500Mi}

persistence: # redis.storage: emptyDir when no persistentVolumeClaim is there
  enabled: true
  size: 1Gi # redis.storage.persistentVolumeClaim.spec.resources.requests.storage
  whenDeleted: Retain # redis.storage.keepAfterDeletion: true; otherwise Delete

# sentinel.replicas, sentinel.resources, sentinel.customConfig: there are no Sentinels. Clients that know nothing else ask the agents.
sentinel:
  enabled: true
  names: [mymaster]

mainstay:
  podMonitor: {enabled: true} # redis.exporter, sentinel.exporter: built in, at /metrics on mainstay.ports.http

# Names that applications have from the operator; take them out when nobody asks for them any more.
extraDeploy:
  - |
    apiVersion: v1
    kind: Service
    metadata: {name: "rfrm-{{ .Release.Name }}", namespace: "{{ .Release.Namespace }}"}
    spec: {type: ExternalName, externalName: "{{ include "mainstay.fullname" . }}.{{ .Release.Namespace }}.svc.cluster.local"}
  - |
    apiVersion: v1
    kind: Service
    metadata: {name: "rfrs-{{ .Release.Name }}", namespace: "{{ .Release.Namespace }}"}
    spec: {type: ExternalName, externalName: "{{ include "mainstay.fullname" . }}-ro.{{ .Release.Namespace }}.svc.cluster.local"}
  - |
    apiVersion: v1
    kind: Service
    metadata: {name: "rfs-{{ .Release.Name }}", namespace: "{{ .Release.Namespace }}"}
    spec: {type: ExternalName, externalName: "{{ include "mainstay.fullname" . }}-sentinel.{{ .Release.Namespace }}.svc.cluster.local"}

# The other fields of a RedisFailover, and their values here:
#   redis.image, imagePullPolicy, imagePullSecrets   image, imagePullSecrets; 6.2 or later; an image for Alpine needs its uid and gid
#   redis.port                                       always 6379 in the pod; service.*.port outside
#   redis.command, startupConfigMap, shutdownConfigMap
#                                                    not needed: the shim starts and stops the server
#   redis.storage.persistentVolumeClaim              persistence.size, .storageClass, .accessModes, .annotations
#   redis.storage.emptyDir                           persistence: {enabled: false, emptyDir: {...}}
#   redis.affinity, tolerations, topologySpreadConstraints, nodeSelector, priorityClassName
#                                                    the same names at the top
#   redis.podAnnotations, serviceAnnotations         podAnnotations; service.*.annotations
#   redis.securityContext, containerSecurityContext  uid, gid; the rest is the Pod Security Standard "restricted"
#   redis.terminationGracePeriod                     computed from mainstay.shim.othersWait, .termWait and .stopTimeout
#   redis.serviceAccountName                         mainstay.serviceAccount.name with mainstay.serviceAccount.create: false
#   redis.initContainers, extraContainers, extraVolumes, extraVolumeMounts
#                                                    extraInitContainers and the same names
#   redis.customLivenessProbe, customReadinessProbe, customStartupProbe
#                                                    mainstay.probes, of the agent; the server's container has none
#   redis.disablePodDisruptionBudget                 podDisruptionBudget.enabled: false
#   sentinel.customConfig: down-after-milliseconds   mainstay.election.profile: default (a dead node costs at most 10 s) or fast (3 s)
#   labelWhitelist                                   commonLabels, podLabels
#   redis.customCommandRenames                       not supported: remove the commands from users, redis.users.NAME.rules: "... -flushall"
#   redis.hostNetwork, dnsPolicy                     not supported
#   bootstrapNode                                    not supported: copy the data with a dump, or let clients write to both for a while
