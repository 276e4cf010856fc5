# Every switch on, every list filled.
nameOverride: db
commonLabels: {team: a}
commonAnnotations: {contact: somebody@example.org}
instances: 5
image: {repository: registry.example.org/redis, digest: "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef", pullPolicy: Always}
imagePullSecrets: [{name: registry}]
redis:
  parameters: {maxmemory: 3gb, maxmemory-policy: allkeys-lru, hz: 50, save: "", appendonly: true, lazyfree-lazy-eviction: false, io-threads: 2, databases: 64, client-output-buffer-limit: "replica 512mb 128mb 60"}
  minReplicas: 1
  users:
    default: null
    app: {rules: "~app:* &app:* +@all -@admin -@dangerous"}
    Report.Reader: {rules: "~* +@read", existingSecret: report-login, existingSecretKey: secret}
    open_one: {rules: "~open:* +@read", password: false}
  tls: {existingSecret: clients-tls, port: 6390, clientCertificates: true}
  existingSecret: members-password
  existingSecretKey: secret
sentinel:
  enabled: true
  port: 26380
  names: [mymaster, old-name]
  existingSecret: sentinel-passwords
  existingSecretKey: lines
  service: {type: LoadBalancer, annotations: {lb: internal}, loadBalancerSourceRanges: [10.0.0.0/8], externalTrafficPolicy: Local}
backup: {url: "s3://company-backups/databases?region=eu-central-1", existingSecret: backup-keys, caKey: ca.crt, tokenAudience: sts.amazonaws.com, keep: 2160h,
         recipients: [age15rkr6zgxea77c26sw8euywakwkmuza5ewvnaye5qe48cc4ts2ueqptca0d], lag: 1s, idleInterval: 1m, interval: 12h, spool: 4GB,
         drill: {schedule: "0 4 * * 0", every: 168h, checks: ["0=EXISTS orders"], size: 200Gi, timeout: 43200, existingSecret: backup-readers, identitySecret: backup-identity}}
restore: {cluster: orders, identitySecret: backup-identity, time: "2026-12-23T14:03:00Z", expiry: shift}
resources:
  requests: {cpu: "2", memory: 4Gi}
  limits: {cpu: "4", memory: 4Gi}
persistence: {size: 100Gi, storageClass: fast, accessModes: [ReadWriteOncePod], annotations: {backup: "yes"}, whenDeleted: Delete, whenScaled: Delete}
service:
  primary: {type: LoadBalancer, port: 6380, nodePort: 30379, annotations: {lb: internal}, loadBalancerSourceRanges: [10.0.0.0/8], externalTrafficPolicy: Local}
ipFamily: IPv6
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
  shim: {imageVolume: true, termWait: 20, stopTimeout: 120, extraArgs: ["--horizon=300"]}
  election: {lock: lease, profile: fast, failsafe: false, timings: {handover: 15s}}
  probe: {interval: 300ms}
  log: {level: debug, format: text}
  audit: {probes: true, databaseLogLevel: warn, databaseLogRate: 100}
  http: {user: admin, existingSecret: http-login, existingSecretKey: secret, tls: true, allow: [10.0.0.0/8, "fd00::/8", 192.0.2.7]}
  metrics: {patroni: true, slowInterval: 5m, maxSamples: 5000, maxFamilySamples: 500}
  extraConfig: {tags: {priority: 200}, kubernetes: {events: false}, redis: {sync_timeout: 30m}}
  probes: {startup: {enabled: true}}
  tls: {certManager: {enabled: true, issuerRef: {name: agents, kind: Issuer}}}
  serviceAccount: {name: database, annotations: {cloud: role}}
  podMonitor: {enabled: true, labels: {release: prometheus}, sampleLimit: 5000}
  extraEnv: [{name: MAINSTAY_LOG_LEVEL, value: warn}]
dashboards: {enabled: true, fleet: true, annotations: {grafana_folder: Databases}}
