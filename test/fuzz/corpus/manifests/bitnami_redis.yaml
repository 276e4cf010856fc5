image: {repository: bitnami/redis, tag: 7.2.10-debian-12-r1}
auth: {existingSecret: queue-auth, password: hunter2a}
sentinel:
  enabled: true
  masterSet: queue
  quorum: 2
  service: {ports: {sentinel: 26380}, externalTrafficPolicy: Cluster}
tls: {enabled: true, existingSecret: queue-tls}
master: {resourcesPreset: large}
replica:
  replicaCount: 5
  revisionHistoryLimit: 3
  disableCommands: [KEYS]
  extraFlags: ["--maxmemory", "1gb", "--maxmemory-policy allkeys-lru", "--masterauth", "hunter2b"]
  resources:
    limits: {memory: 2Gi}
  persistence: {enabled: false, medium: Memory, sizeLimit: 2Gi, size: 8Gi}
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector: {matchLabels: {app.kubernetes.io/name: redis, app.kubernetes.io/instance: "{{ .Release.Name }}"}}
  sidecars: [{name: watcher, image: example.org/watcher:1}]
