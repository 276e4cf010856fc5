# Every switch on, every list filled.
nameOverride: db
commonLabels: {team: a}
commonAnnotations: {contact: somebody@example.org}
instances: 5
image: {repository: registry.example.org/rabbitmq, digest: "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef", pullPolicy: Always}
imagePullSecrets: [{name: registry}]
rabbitmq:
  parameters: {vm_memory_high_watermark.relative: 0.5, disk_free_limit.absolute: 4GB, heartbeat: 30, consumer_timeout: 3600000, log.console.level: warning}
  additionalPlugins: [rabbitmq_management, rabbitmq_mqtt, rabbitmq_stomp, rabbitmq_stream, rabbitmq_web_mqtt, rabbitmq_web_stomp, rabbitmq_shovel]
  additionalPorts: [{name: tcp-mine, port: 12345}]
  defaultUser: {name: admin, existingSecret: login, existingSecretKey: secret}
  definitions:
    vhosts: [{name: shop}]
    policies: [{vhost: shop, name: limit, pattern: ".*", apply-to: queues, priority: 0, definition: {max-length: 100000}}]
  topology:
    declared:
      vhosts: [{name: shop, defaultQueueType: quorum, limits: {connections: 500}}]
      users: [{name: shop, rotation: [shop-a, shop-b], usernameFile: /etc/mainstay/users/shop-login/username, passwordFile: /etc/mainstay/users/shop-login/password}]
      permissions: [{user: shop, vhost: shop, permissions: {write: ".*", read: ".*"}}]
      queues: [{name: orders, vhost: shop}]
    apply: true
    interval: 30s
    rotationGrace: 1h
    secrets: [shop-login]
  backup: {enabled: true, interval: 10m, keep: 100}
  tls: {secretName: server-certificate, caSecretName: clients-ca}
  cookie: {existingSecret: cookie, existingSecretKey: value}
  livenessProbe: {enabled: true}
  extraEnv: [{name: RABBITMQ_DISTRIBUTION_BUFFER_SIZE, value: "256000"}]
backup: {url: "s3://company-backups/databases?region=eu-central-1", existingSecret: backup-keys, caKey: ca.crt, tokenAudience: sts.amazonaws.com, keep: 2160h,
         recipients: [age15rkr6zgxea77c26sw8euywakwkmuza5ewvnaye5qe48cc4ts2ueqptca0d]}
restore: {cluster: orders, identitySecret: backup-identity, time: "2026-12-23T14:03:00Z"}
resources:
  requests: {cpu: "2", memory: 4Gi}
  limits: {cpu: "4", memory: 4Gi}
persistence: {size: 100Gi, storageClass: fast, accessModes: [ReadWriteOncePod], annotations: {backup: "yes"}, whenDeleted: Delete, whenScaled: Delete}
service:
  client: {type: LoadBalancer, port: 5673, nodePort: 30672, annotations: {lb: internal}, loadBalancerSourceRanges: [10.0.0.0/8], externalTrafficPolicy: Local}
updateStrategy: {type: RollingUpdate, partition: 1}
nodeSelector: {disk: ssd}
tolerations: [{key: database, operator: Exists, effect: NoSchedule}]
nodeLossTolerationSeconds: 20
podAntiAffinity: hard
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/arch, operator: In, values: [amd64]}]}]}
priorityClassName: database
schedulerName: default-scheduler
runtimeClassName: gvisor
hostUsers: false
networkPolicy:
  enabled: true
  clients: [{podSelector: {matchLabels: {access: database}}}]
  monitoring: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
  apiServer: [{ipBlock: {cidr: 10.0.0.1/32}}]
  apiServerPorts: [6443]
  extraEgress: [{to: [{ipBlock: {cidr: 192.0.2.0/24}}], ports: [{port: 443}]}]
podLabels: {tier: data}
podAnnotations: {note: "1"}
extraContainers:
  - name: helper
    image: registry.example.org/helper:1
    resources: {requests: {cpu: 1m, memory: 1Mi}, limits: {memory: 8Mi}}
    securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, runAsNonRoot: true, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}
extraVolumes: [{name: more, emptyDir: {}}]
extraVolumeMounts: [{name: more, mountPath: /more}]
extraDeploy:
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: "{{ include "mainstay.fullname" . }}-extra"}
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: extra-2}}
mainstay:
  image: {tag: "9"}
  shim: {imageVolume: true, termWait: 600, stopTimeout: 120, extraArgs: ["--horizon=300"]}
  election: {lock: lease, timings: {lease: 20s}}
  probe: {interval: 300ms}
  log: {level: debug, format: text}
  audit: {probes: true, databaseLogLevel: warn, databaseLogRate: 100}
  http: {user: admin, existingSecret: http-login, existingSecretKey: secret, tls: true, allow: [10.0.0.0/8, "fd00::/8", 192.0.2.7]}
  metrics: {slowInterval: 5m, maxSamples: 5000, maxFamilySamples: 500}
  extraConfig: {tags: {priority: 200}, kubernetes: {events: false}, rabbitmq: {probe_interval: 10s}}
  probes: {startup: {enabled: true}}
  tls: {certManager: {enabled: true, issuerRef: {name: agents, kind: Issuer}}}
  serviceAccount: {name: database, annotations: {cloud: role}}
  podMonitor: {enabled: true, labels: {release: prometheus}, sampleLimit: 5000}
  extraEnv: [{name: MAINSTAY_LOG_LEVEL, value: warn}]
dashboards: {enabled: true, fleet: true, annotations: {grafana_folder: Databases}}
