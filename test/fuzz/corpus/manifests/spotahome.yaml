apiVersion: databases.spotahome.com/v1
kind: RedisFailover
metadata: {name: carts}
spec:
  auth: {secretPath: carts-auth}
  redis:
    replicas: 4
    image: redis:7.2.5-alpine
    imagePullPolicy: Always
    port: 7000
    disablePodDisruptionBudget: true
    serviceAccountName: carts
    serviceAnnotations: {example.org/owner: carts}
    securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
    dnsPolicy: ClusterFirst
    hostNetwork: true
    resources:
      limits: {memory: 2Gi}
    customConfig:
      - save 60 1000
      - save 600 1
      - notify-keyspace-events "Ex"
      - min-replicas-to-write 1
      - requirepass hunter2a
      - replica-read-only no
      - hunter2b
    customCommandRenames: [{from: FLUSHALL, to: hunter2c}]
    exporter: {enabled: true, env: [{name: REDIS_PASSWORD, value: hunter2d}]}
    storage:
      keepAfterDeletion: true
      persistentVolumeClaim:
        metadata: {name: carts-data, annotations: {example.org/backup: daily}}
        spec:
          accessModes: [ReadWriteOnce]
          storageClassName: fast
          resources: {requests: {storage: 4Gi}}
    affinity:
      podAntiAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 50
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchExpressions: [{key: app.kubernetes.io/component, operator: In, values: [redis, sentinel]}]
    topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        labelSelector: {matchLabels: {redisfailovers.databases.spotahome.com/name: carts}}
    extraVolumes: [{name: words, configMap: {name: words}}]
    extraVolumeMounts: [{name: words, mountPath: /words}]
    extraContainers:
      - {name: reader, image: example.org/reader:1, volumeMounts: [{name: words, mountPath: /words}]}
      - {name: copier, image: example.org/copier:1, volumeMounts: [{name: carts-data, mountPath: /data}]}
  sentinel:
    replicas: 3
    serviceAnnotations: {example.org/owner: carts}
    customConfig: [down-after-milliseconds 2000]
