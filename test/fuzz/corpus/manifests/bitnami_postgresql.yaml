global:
  imageRegistry: mirror.example.org
  imagePullSecrets: [mirror]
  defaultStorageClass: fast
  postgresql: {service: {ports: {postgresql: 5433}}}
fullnameOverride: wiki-db
commonLabels: {team: wiki}
commonAnnotations: {example.org/owner: wiki}
image: {tag: 16.4.0-debian-12-r9, pullPolicy: Always, pullSecrets: [registry]}
architecture: replication
auth: {username: wiki, password: hunter2a, database: wiki, postgresPassword: hunter2b, replicationPassword: hunter2c}
replication: {synchronousCommit: on, numSynchronousReplicas: 1}
audit: {logHostname: false, logConnections: true, logDisconnections: true, clientMinMessages: error, logTimezone: UTC}
ldap: {enabled: true, bindpw: hunter2d}
shmVolume: {sizeLimit: 128Mi}
tls: {enabled: true, certificatesSecret: wiki-tls, certFilename: tls.crt, certKeyFilename: tls.key, certCAFilename: ca.crt}
postgresqlSharedPreloadLibraries: pgaudit, pg_stat_statements
primary:
  resourcesPreset: small
  podAntiAffinityPreset: hard
  nodeAffinityPreset: {type: soft, key: disk, values: [ssd]}
  podLabels: {tier: database, release: "{{ .Release.Name }}"}
  extendedConfiguration: |
    max_connections = 200 # for the pool
    search_path = '"$user", public'
    primary_conninfo = 'password=hunter2e'
  pgHbaConfiguration: |
    # Only the wiki.
    hostssl wiki wiki 10.0.0.0/8 md5
  initdb:
    args: --wal-segsize=32
    scriptsConfigMap: wiki-sql
    scriptsSecret: wiki-secret-sql
    scripts:
      pages.sql: CREATE TABLE pages (id int);
      old.sh: . /opt/bitnami/scripts/libpostgresql.sh; echo hunter2f
  extraEnvVars: [{name: TZ, value: UTC}, {name: POSTGRESQL_PASSWORD, value: hunter2g}]
  extraEnvVarsCM: wiki-env
  persistence: {size: 12Gi, storageClass: faster, accessModes: [ReadWriteOnce], annotations: {example.org/backup: daily}}
  persistentVolumeClaimRetentionPolicy: {enabled: true, whenScaled: Delete}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  pdb: {create: true}
  networkPolicy:
    allowExternal: false
    extraIngress: [{ports: [{port: 8080}]}]
    extraEgress: [{ports: [{port: 389}]}]
  service: {type: LoadBalancer, loadBalancerIP: 192.0.2.7, nodePorts: {postgresql: 30434}}
readReplicas:
  replicaCount: 2
  resourcesPreset: small
  persistence: {size: 6Gi}
serviceAccount: {annotations: {example.org/role: wiki}}
backup: {enabled: true, cronjob: {schedule: "@weekly", storage: {storageClass: shared}}}
metrics:
  enabled: true
  serviceMonitor:
    enabled: true
    interval: 1m
    scrapeTimeout: 20s
    labels: {prometheus: main}
    relabelings: [{targetLabel: team, replacement: wiki}]
    metricRelabelings: [{action: labeldrop, regex: pod}]
