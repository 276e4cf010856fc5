# Every password in these samples begins with hunter2. The tests look for it.
apiVersion: acid.zalan.do/v1
kind: postgresql
metadata: {name: shop-db, namespace: shop, labels: {team: shop}}
spec:
  teamId: shop
  dockerImage: example.org/spilo-17:4.0-p2
  numberOfInstances: 3
  postgresql:
    version: "17"
    parameters:
      max_connections: "300"
      work_mem: 8MB
      fsync: "off"
      log_filename: pg-%u.log
      shared_preload_libraries: bg_mon,pg_stat_statements,timescaledb
  volume: {size: 50Gi, storageClass: fast, iops: 3000}
  resources:
    requests: {memory: 2Gi}
  users:
    shop_admin: [superuser, createdb, bypassrls]
    reports: [nologin]
    cart: []
    postgres: []
  databases: {shop: shop_admin}
  preparedDatabases:
    stock:
      defaultUsers: true
      extensions: {pg_trgm: public, pg_partman: public}
      schemas: {items: {}, log: {defaultRoles: false}}
  patroni:
    synchronous_mode: true
    synchronous_mode_strict: true
    synchronous_node_count: 2
    failsafe_mode: true
    ttl: 30
    initdb: {locale: C.UTF-8}
    pg_hba:
      - hostssl all all 10.0.0.0/8 md5
      - host all reports 10.1.0.0/16 trust
      - hostssl all +people all pam
      - host all all 10.2.0.0/16 ldap ldapserver=dir.example.org ldapbinddn=pg ldapbindpasswd=hunter2a ldapbasedn=people
  tls: {secretName: shop-tls, caFile: ca.crt}
  enableMasterLoadBalancer: true
  masterNodePort: 30432
  enableReplicaNodePort: true
  replicaNodePort: 30433
  serviceAnnotations: {example.org/owner: shop}
  masterServiceAnnotations: {example.org/name: write}
  replicaServiceAnnotations: {example.org/name: read}
  enableConnectionPooler: true
  enableLogicalBackup: true
  logicalBackupSchedule: "15 */6 * * *"
  logicalBackupRetention: 1 week
  clone: {cluster: old, s3_secret_access_key: hunter2b}
  podPriorityClassName: databases
  podAnnotations: {example.org/scrape: "true"}
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: In, values: [ssd]}]}]
  env:
    - {name: TZ, value: Europe/Berlin}
    - {name: AWS_SECRET_ACCESS_KEY, value: hunter2c}
  envFrom: [{configMapRef: {name: shop-env}}]
  initContainers: [{name: wait, image: example.org/wait:1}]
  sidecars:
    - {name: metrics, image: example.org/postgres-exporter:1, env: [{name: DATA_SOURCE_PASS, value: hunter2d}]}
    - {name: shipper, image: example.org/shipper:1}
  additionalVolumes:
    - {name: tmp, mountPath: /scratch, targetContainers: [all], volumeSource: {emptyDir: {}}}
