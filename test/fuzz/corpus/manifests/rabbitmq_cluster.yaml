apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata: {name: events}
spec:
  replicas: 5
  image: rabbitmq:4.1.2-management
  resources:
    requests: {cpu: 500m, memory: 3Gi}
  persistence: {storage: "0", storageClassName: fast, emptyDir: {medium: Memory, sizeLimit: 1Gi}}
  service: {type: NodePort, ipFamilyPolicy: SingleStack, annotations: {example.org/owner: events}}
  tls: {secretName: events-tls, caSecretName: events-ca, disableNonTLSListeners: true}
  rabbitmq:
    additionalPlugins: [rabbitmq_shovel, rabbitmq_mqtt, rabbitmq_peer_discovery_k8s]
    additionalConfig: |
      # Long jobs.
      consumer_timeout = 3600000  # an hour
      default_user = guest
      default_pass = hunter2a
      cluster_partition_handling = autoheal
    advancedConfig: '[{rabbit, [{secret, "hunter2b"}]}].'
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app.kubernetes.io/name: events}}}
  override:
    service:
      spec: {externalTrafficPolicy: Local, sessionAffinity: ClientIP, trafficDistribution: PreferClose}
    statefulSet:
      metadata: {labels: {team: events}, annotations: {example.org/owner: events}}
      spec:
        minReadySeconds: 20
        updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1}}
        persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Retain}
        template:
          metadata: {labels: {tier: broker}, annotations: {example.org/inject: "false"}}
          spec:
            runtimeClassName: sandbox
            hostAliases: [{ip: 192.0.2.1, hostnames: [upstream]}]
            dnsConfig: {options: [{name: ndots, value: "2"}]}
            volumes: [{name: definitions, configMap: {name: definitions}}]
            initContainers: [{name: setup-container, securityContext: {}}]
            containers:
              - name: rabbitmq
                imagePullPolicy: Always
                env: [{name: RABBITMQ_DISTRIBUTION_BUFFER_SIZE, value: "256000"}, {name: HOME, value: /}]
                envFrom: [{secretRef: {name: events-env}}]
                volumeMounts: [{name: definitions, mountPath: /definitions}]
