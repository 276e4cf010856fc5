# The cluster that people bring from other operators, as values of this chart: two instances on 30 GiB each, users and databases, lines of
# pg_hba.conf, resources, tolerations, parameters. The comments name the fields of a Zalando `postgresql` resource.
#   helm install acid-minimal-cluster oci://REGISTRY/postgresql -f zalando-style.yaml

instances: 2 # numberOfInstances

persistence:
  size: 30Gi # volume.size

postgresql:
  users: # users
    zalando: {options: [superuser, createdb]}
    foo_user: {}
    reporting: {options: [nologin]}
    grafana: {memberOf: [reporting, pg_monitor], connectionLimit: 5}
  databases: # databases and preparedDatabases
    foo: {owner: zalando}
    bar: {owner: foo_user, extensions: [pg_trgm, pgcrypto]}
  parameters: # postgresql.parameters
    shared_buffers: 64MB
    max_connections: 50
    log_statement: ddl
    log_min_duration_statement: 250ms
    work_mem: 8MB
  hba: # patroni.pg_hba
    - hostssl all all 0.0.0.0/0 scram-sha-256
    - host all all 10.0.0.0/8 scram-sha-256

resources: # resources
  requests: {cpu: 100m, memory: 256Mi}
  limits: {cpu: "1", memory: 500Mi}

tolerations: # tolerations
  - {key: postgres, operator: Exists, effect: NoSchedule}

# For enableLogicalBackup, name your storage:
# backup:
#   url: s3://company-backups/databases?region=eu-central-1
#   existingSecret: backup-keys
#   dumps: {interval: 24h}
