apiVersion: acid.zalan.do/v1
kind: postgresql
metadata: {name: shop-db}
spec:
  numberOfInstances: 2
  postgresql: {version: "17"}
  volume: {size: 1Gi}
  users: {shop: [createdb], readers: [nologin]}
  databases: {shop: shop, stock: keeper, tools: postgres}
  standby: {standby_host: shop-db.east.example.org, standby_port: "5433", standby_primary_slot_name: west, s3_wal_path: "s3://wal/shop"}
---
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: ledger-west}
spec:
  instances: 3
  storage: {size: 1Gi}
  bootstrap:
    pg_basebackup: {source: ledger-east}
  replica: {primary: ledger-east, source: ledger-east, minApplyDelay: 8h, promotionToken: hunter2a}
  externalClusters:
    - name: ledger-west
      connectionParameters: {host: ledger-west-rw}
    - name: ledger-east
      connectionParameters: {host: ledger-east-rw.east.svc, user: streaming_replica, password: hunter2b, sslmode: verify-full, connect_timeout: "5"}
      sslKey: {name: ledger-east-replication, key: tls.key}
      sslCert: {name: ledger-east-replication, key: tls.crt}
      sslRootCert: {name: ledger-east-ca, key: ca.crt}
