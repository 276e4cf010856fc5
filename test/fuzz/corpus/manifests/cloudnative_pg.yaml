apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: ledger}
spec:
  instances: 3
  imageName: example.org/cloudnative-pg/postgresql:17.10
  postgresUID: 26
  postgresGID: 999
  imagePullPolicy: Always
  imagePullSecrets: [{name: registry}]
  inheritedMetadata: {labels: {team: money}, annotations: {example.org/owner: money}}
  logLevel: debug
  enablePDB: false
  primaryUpdateStrategy: supervised
  schedulerName: default-scheduler
  priorityClassName: databases
  seccompProfile: {type: RuntimeDefault}
  serviceAccountTemplate: {metadata: {annotations: {example.org/role: ledger}}}
  ephemeralVolumesSizeLimit: {shm: 256Mi, temporaryData: 1Gi}
  projectedVolumeTemplate: {sources: [{configMap: {name: words}}]}
  certificates: {serverTLSSecret: ledger-tls, serverCASecret: ledger-tls}
  resources:
    requests: {cpu: 2, memory: 4Gi}
  storage:
    size: 20Gi
    storageClass: fast
    pvcTemplate: {accessModes: [ReadWriteOncePod]}
  walStorage: {size: 5Gi, storageClass: faster}
  postgresql:
    parameters: {pg_stat_statements.max: "10000", wal_keep_size: 1GB}
    shared_preload_libraries: [timescaledb]
    pg_hba: [hostssl ledger all 10.0.0.0/8 scram-sha-256, hostssl all all all cert]
    synchronous: {method: any, number: 1}
  bootstrap:
    initdb:
      database: ledger
      localeProvider: icu
      icuLocale: de
      postInitSQL: ["CREATE ROLE auditor"]
      postInitTemplateSQL: ["CREATE EXTENSION citext;"]
      postInitApplicationSQL: ["CREATE TABLE entries (id int) -- the first"]
  managed:
    roles:
      - {name: teller, login: true, inRoles: [pg_monitor], connectionLimit: 4, passwordSecret: {name: teller-login}}
      - {name: readers, comment: may read}
      - {name: former, ensure: absent}
    services:
      disabledDefaultServices: [r]
      additional:
        - selectorType: rw
          serviceTemplate:
            metadata: {name: ledger-lb, labels: {exposed: "yes"}}
            spec: {type: LoadBalancer, loadBalancerSourceRanges: [192.0.2.0/24], loadBalancerClass: example.org/lb}
  affinity:
    topologyKey: topology.kubernetes.io/zone
    podAntiAffinityType: required
    nodeSelector: {disk: ssd}
    tolerations: [{key: databases, operator: Exists}]
    additionalPodAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 5
          podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: bank}}}
    additionalPodAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: example.org/rack, labelSelector: {matchLabels: {cnpg.io/cluster: ledger}}}
  monitoring:
    enablePodMonitor: true
    podMonitorRelabelings: [{targetLabel: team, replacement: money}]
    podMonitorMetricRelabelings: [{action: labeldrop, regex: pod}]
    customQueriesConfigMap: [{name: ledger-queries, key: queries}]
  plugins: [{name: barman-cloud.cloudnative-pg.io, parameters: {barmanObjectName: vault}}]
  externalClusters: [{name: old, connectionParameters: {host: old.example.org, password: hunter2a}}]
---
apiVersion: barmancloud.cnpg.io/v1
kind: ObjectStore
metadata: {name: vault}
spec:
  retentionPolicy: 2w
  configuration:
    destinationPath: s3://vault/ledger/
    endpointURL: https://s3.example.org
    s3Credentials:
      accessKeyId: {name: vault-keys, key: ACCESS_KEY_ID}
      secretAccessKey: {name: vault-keys, key: ACCESS_SECRET_KEY}
    wal: {compression: gzip, encryption: AES256}
---
apiVersion: postgresql.cnpg.io/v1
kind: ScheduledBackup
metadata: {name: weekly}
spec: {schedule: "0 30 2 * * 0", cluster: {name: ledger}}
---
apiVersion: postgresql.cnpg.io/v1
kind: Database
metadata: {name: archive}
spec: {name: archive, owner: teller, cluster: {name: ledger}, extensions: [{name: vector}]}
---
apiVersion: v1
kind: Secret
metadata: {name: teller-login}
stringData: {username: teller, password: hunter2b}
