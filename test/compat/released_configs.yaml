# Of 4de502a: what its charts and its docs give an agent. Written by test_released_configs.py --write.
docs/BY_HAND.md:
  env: {}
  files:
    mainstay.yaml: |
      cluster: by-hand
      name: a
      members:
        - {name: a, peer: "127.0.0.1:7441"}
        - {name: b, peer: "127.0.0.1:7442"}
        - {name: c, peer: "127.0.0.1:7443"}
      election: {lock: file, path: /var/lib/mainstay-by-hand/lock}
      listen: {grpc: "127.0.0.1:7441", http: "127.0.0.1:7451"}
      advertise: {database: "127.0.0.1:5441"}
      shim: {socket: /var/lib/mainstay-by-hand/a/run/shim.sock}
      postgresql:
        data_dir: /var/lib/mainstay-by-hand/a/pg/data
        bin_dir: /usr/lib/postgresql/15/bin
        socket_dir: /var/lib/mainstay-by-hand/a/run
        port: 5441
        password_file: /var/lib/mainstay-by-hand/secrets/passwords
        parameters:
          shared_buffers: 32MB
      log: {format: text}
helm/postgresql/ci/default-values.yaml:
  env:
    MAINSTAY_ADVERTISE_DATABASE: 10.0.0.1:5432
    MAINSTAY_ADVERTISE_PEER: 10.0.0.1:7400
    MAINSTAY_CONFIG: /etc/mainstay/config/mainstay.yaml
    MAINSTAY_KUBERNETES_NAMESPACE: db
    MAINSTAY_NAME: pg-0
    MAINSTAY_UID: '0'
    POD_IP: 10.0.0.1
  files:
    mainstay.yaml: |
      audit:
        database_log: true
        database_log_burst: 5000
        database_log_level: info
        database_log_rate: 1000
        enabled: true
        probes: false
      cluster: pg
      durability: guarded
      election:
        failsafe: true
        lock: configmap
        takeover: quorum
      engine: postgresql
      http:
        patroni: true
        patroni_metrics: false
        tls: false
      kubernetes:
        lock_name: pg-mainstay
      listen:
        admin: unix:/run/mainstay-admin/admin.sock
        grpc: 0.0.0.0:7400
        http: 0.0.0.0:7401
      log:
        format: json
        level: info
      members:
      - name: pg-0
        peer: pg-0.pg-members.db.svc:7400
      - name: pg-1
        peer: pg-1.pg-members.db.svc:7400
      - name: pg-2
        peer: pg-2.pg-members.db.svc:7400
      metrics:
        max_family_samples: 1000
        max_samples: 10000
      postgresql:
        agent_role: mainstay_agent
        bin_dir: /usr/lib/postgresql/15/bin
        clone_rate: "0"
        data_dir: /var/lib/postgresql/data/pgdata
        databases: []
        hba: []
        initdb:
        - --encoding=UTF8
        - --locale=C.UTF-8
        - --data-checksums
        listen_addresses: '*'
        parameters: {}
        password_file: /etc/mainstay/passwords/pgpass
        port: 5432
        replication_role: mainstay_repl
        slot_wal_cap: 4GB
        socket_dir: /var/run/postgresql
        superuser: postgres
        users: []
      profile: default
      shared_settings: /etc/mainstay/shared/settings.yaml
      shim:
        socket: /run/mainstay/shim/shim.sock
      sync_count: 1
      tls:
        ca: /etc/mainstay/tls/ca.crt
        cert: /etc/mainstay/tls/tls.crt
        key: /etc/mainstay/tls/tls.key
        peer_name: agent.pg.mainstay
helm/postgresql/ci/maximal-values.yaml:
  env:
    MAINSTAY_ADVERTISE_DATABASE: '[10.0.0.1]:5432'
    MAINSTAY_ADVERTISE_PEER: '[10.0.0.1]:7400'
    MAINSTAY_CONFIG: /etc/mainstay/config/mainstay.yaml
    MAINSTAY_KUBERNETES_NAMESPACE: db
    MAINSTAY_LOG_LEVEL: warn
    MAINSTAY_NAME: pg-db-0
    MAINSTAY_UID: '0'
    POD_IP: 10.0.0.1
  files:
    mainstay.yaml: |
      audit:
        database_log: true
        database_log_burst: 5000
        database_log_level: warn
        database_log_rate: 100
        enabled: true
        probes: true
      cluster: pg-db
      durability: strict
      election:
        failsafe: false
        handover: 15s
        lock: lease
        takeover: lease
      engine: postgresql
      http:
        allow:
        - 10.0.0.0/8
        - fd00::/8
        - 192.0.2.7
        password_file: /etc/mainstay/http/password
        patroni: true
        patroni_metrics: true
        tls: true
        user: admin
      kubernetes:
        events: false
        lock_name: pg-db-mainstay
      listen:
        admin: unix:/run/mainstay-admin/admin.sock
        grpc: '[::]:7400'
        http: '[::]:7401'
      log:
        format: text
        level: debug
      members:
      - name: pg-db-0
        peer: pg-db-0.pg-db-members.db.svc:7400
      - name: pg-db-1
        peer: pg-db-1.pg-db-members.db.svc:7400
      - name: pg-db-2
        peer: pg-db-2.pg-db-members.db.svc:7400
      - name: pg-db-3
        peer: pg-db-3.pg-db-members.db.svc:7400
      - name: pg-db-4
        peer: pg-db-4.pg-db-members.db.svc:7400
      metrics:
        collect:
        - bloat_table
        databases:
        - app
        - tenant_*
        max_family_samples: 500
        max_samples: 5000
        omit:
        - stat_statements
        queries: /etc/mainstay/config/queries.yaml
        queries_prefix: cnpg_
        query_timeout: 3s
        slow_interval: 5m
      postgresql:
        agent_role: mainstay_agent
        bin_dir: /usr/lib/postgresql/15/bin
        clone_rate: 100MB
        data_dir: /var/lib/postgresql/data/pgdata
        databases:
        - extensions:
          - pg_trgm
          - btree_gin
          name: app
          owner: app
        - name: empty
        - encoding: UTF8
          locale: C.UTF-8
          name: report
          owner: report_owner
        hba:
        - hostssl all all 10.0.0.0/8 scram-sha-256
        - local all app scram-sha-256
        initdb:
        - --encoding=UTF8
        - --locale=C.UTF-8
        - --data-checksums
        listen_addresses: '*'
        parameters:
          autovacuum_naptime: 15s
          log_connections: "on"
          max_connections: "500"
          random_page_cost: "1.1"
          shared_buffers: 1GB
          shared_preload_libraries: pg_stat_statements
          ssl: "on"
          ssl_cert_file: /etc/mainstay/server-tls/tls.crt
          ssl_key_file: /etc/mainstay/server-tls/tls.key
          track_activity_query_size: "10000000"
          work_mem: 16MB
        password_file: /etc/mainstay/passwords/pgpass
        port: 5432
        replication_role: mainstay_repl
        slot_wal_cap: 20GB
        socket_dir: /var/run/postgresql
        superuser: postgres
        users:
        - createrole: true
          name: admin
          password_file: /etc/mainstay/users/admin
          superuser: true
        - connection_limit: 100
          createdb: true
          name: app
          password_file: /etc/mainstay/users/app
        - name: certificates
        - login: false
          name: readers
        - name: report_owner
          password_file: /etc/mainstay/users/report_owner
        - member_of:
          - readers
          - pg_read_all_data
          name: report_user
          password_file: /etc/mainstay/users/report_user
      probe:
        interval: 300ms
      profile: fast
      shared_settings: /etc/mainstay/shared/settings.yaml
      shim:
        socket: /run/mainstay/shim/shim.sock
      sync_count: 2
      tags:
        priority: 200
      tls:
        ca: /etc/mainstay/tls/ca.crt
        cert: /etc/mainstay/tls/tls.crt
        key: /etc/mainstay/tls/tls.key
        peer_name: agent.pg-db.mainstay
    queries.yaml: |
      pg_orders:
        metrics:
        - status:
            description: Status of the order
            usage: LABEL
        - orders:
            description: Orders
            usage: GAUGE
        query: SELECT status, count(*) AS orders FROM public.orders GROUP BY 1
        target_databases:
        - app
helm/postgresql/ci/minimal-values.yaml:
  env:
    MAINSTAY_ADVERTISE_DATABASE: 10.0.0.1:5432
    MAINSTAY_ADVERTISE_PEER: 10.0.0.1:7400
    MAINSTAY_CONFIG: /etc/mainstay/config/mainstay.yaml
    MAINSTAY_KUBERNETES_NAMESPACE: db
    MAINSTAY_NAME: pg-0
    MAINSTAY_UID: '0'
    POD_IP: 10.0.0.1
  files:
    mainstay.yaml: |
      audit:
        database_log: true
        database_log_burst: 5000
        database_log_level: info
        database_log_rate: 1000
        enabled: false
        probes: false
      cluster: pg
      durability: guarded
      election:
        failsafe: true
        lock: configmap
        takeover: quorum
      engine: postgresql
      http:
        patroni: true
        patroni_metrics: false
        tls: false
      kubernetes:
        lock_name: pg-mainstay
      listen:
        admin: unix:/run/mainstay-admin/admin.sock
        grpc: 0.0.0.0:7400
        http: 0.0.0.0:7401
      log:
        format: json
        level: info
      members:
      - name: pg-0
        peer: pg-0.pg-members.db.svc:7400
      metrics:
        max_family_samples: 1000
        max_samples: 10000
      postgresql:
        agent_role: mainstay_agent
        bin_dir: /usr/lib/postgresql/15/bin
        clone_rate: "0"
        data_dir: /var/lib/postgresql/data/pgdata
        databases: []
        hba: []
        initdb:
        - --encoding=UTF8
        - --locale=C.UTF-8
        - --data-checksums
        listen_addresses: '*'
        parameters: {}
        password_file: /etc/mainstay/passwords/pgpass
        port: 5432
        replication_role: mainstay_repl
        slot_wal_cap: 4GB
        socket_dir: /var/run/postgresql
        superuser: postgres
        users: []
      profile: default
      shared_settings: /etc/mainstay/shared/settings.yaml
      shim:
        socket: /run/mainstay/shim/shim.sock
      sync_count: 1
      tls:
        ca: /etc/mainstay/tls/ca.crt
        cert: /etc/mainstay/tls/tls.crt
        key: /etc/mainstay/tls/tls.key
        peer_name: agent.pg.mainstay
helm/postgresql/ci/zalando-style-values.yaml:
  env:
    MAINSTAY_ADVERTISE_DATABASE: 10.0.0.1:5432
    MAINSTAY_ADVERTISE_PEER: 10.0.0.1:7400
    MAINSTAY_CONFIG: /etc/mainstay/config/mainstay.yaml
    MAINSTAY_KUBERNETES_NAMESPACE: db
    MAINSTAY_NAME: pg-0
    MAINSTAY_UID: '0'
    POD_IP: 10.0.0.1
  files:
    mainstay.yaml: |
      audit:
        database_log: true
        database_log_burst: 5000
        database_log_level: info
        database_log_rate: 1000
        enabled: true
        probes: false
      cluster: pg
      durability: guarded
      election:
        failsafe: true
        lock: configmap
        takeover: quorum
      engine: postgresql
      http:
        patroni: true
        patroni_metrics: false
        tls: false
      kubernetes:
        lock_name: pg-mainstay
      listen:
        admin: unix:/run/mainstay-admin/admin.sock
        grpc: 0.0.0.0:7400
        http: 0.0.0.0:7401
      log:
        format: json
        level: info
      members:
      - name: pg-0
        peer: pg-0.pg-members.db.svc:7400
      - name: pg-1
        peer: pg-1.pg-members.db.svc:7400
      metrics:
        max_family_samples: 1000
        max_samples: 10000
      postgresql:
        agent_role: mainstay_agent
        bin_dir: /usr/lib/postgresql/15/bin
        clone_rate: "0"
        data_dir: /var/lib/postgresql/data/pgdata
        databases:
        - extensions:
          - pg_trgm
          - pgcrypto
          name: bar
          owner: foo_user
        - name: foo
          owner: zalando
        hba:
        - hostssl all all 0.0.0.0/0 scram-sha-256
        - host all all 10.0.0.0/8 scram-sha-256
        initdb:
        - --encoding=UTF8
        - --locale=C.UTF-8
        - --data-checksums
        listen_addresses: '*'
        parameters:
          log_min_duration_statement: 250ms
          log_statement: ddl
          max_connections: "50"
          shared_buffers: 64MB
          work_mem: 8MB
        password_file: /etc/mainstay/passwords/pgpass
        port: 5432
        replication_role: mainstay_repl
        slot_wal_cap: 4GB
        socket_dir: /var/run/postgresql
        superuser: postgres
        users:
        - name: foo_user
          password_file: /etc/mainstay/users/foo_user
        - connection_limit: 5
          member_of:
          - reporting
          - pg_monitor
          name: grafana
          password_file: /etc/mainstay/users/grafana
        - login: false
          name: reporting
        - createdb: true
          name: zalando
          password_file: /etc/mainstay/users/zalando
          superuser: true
      profile: default
      shared_settings: /etc/mainstay/shared/settings.yaml
      shim:
        socket: /run/mainstay/shim/shim.sock
      sync_count: 1
      tls:
        ca: /etc/mainstay/tls/ca.crt
        cert: /etc/mainstay/tls/tls.crt
        key: /etc/mainstay/tls/tls.key
        peer_name: agent.pg.mainstay
helm/rabbitmq/ci/default-values.yaml:
  env:
    MAINSTAY_ADVERTISE_DATABASE: 10.0.0.1:5672
    MAINSTAY_ADVERTISE_PEER: 10.0.0.1:7400
    MAINSTAY_CONFIG: /etc/mainstay/config/mainstay.yaml
    MAINSTAY_KUBERNETES_NAMESPACE: db
    MAINSTAY_NAME: pg-0
    MAINSTAY_RABBITMQ_NODE: rabbit@pg-0.pg-members.db.svc
    MAINSTAY_UID: '0'
    POD_IP: 10.0.0.1
  files:
    definitions-20-chart.json: |
      {
        "permissions": [
          {
            "configure": ".*",
            "read": ".*",
            "user": "default_user",
            "vhost": "/",
            "write": ".*"
          },
          {
            "configure": "^amq\\.gen-.*",
            "read": "^amq\\.gen-.*",
            "user": "mainstay",
            "vhost": "_mainstay",
            "write": "^(amq\\.default|amq\\.gen-.*)$"
          },
          {
            "configure": "^_mainstay\\.audit$",
            "read": "^(_mainstay\\.audit|amq\\.rabbitmq\\.event)$",
            "user": "mainstay",
            "vhost": "/",
            "write": "^_mainstay\\.audit$"
          }
        ],
        "vhosts": [
          {
            "name": "/"
          },
          {
            "name": "_mainstay"
          }
        ]
      }
    mainstay.yaml: |
      audit:
        database_log: true
        database_log_burst: 5000
        database_log_level: info
        database_log_rate: 1000
        enabled: true
        probes: false
      cluster: pg
      durability: guarded
      election:
        failsafe: true
        lock: configmap
        takeover: quorum
      engine: rabbitmq
      http:
        patroni: true
        patroni_metrics: false
        tls: false
      kubernetes:
        lock_name: pg-mainstay
      listen:
        admin: unix:/run/mainstay-admin/admin.sock
        grpc: 0.0.0.0:7400
        http: 0.0.0.0:7401
      log:
        format: json
        level: info
      members:
      - name: pg-0
        peer: pg-0.pg-members.db.svc:7400
      - name: pg-1
        peer: pg-1.pg-members.db.svc:7400
      - name: pg-2
        peer: pg-2.pg-members.db.svc:7400
      metrics:
        max_family_samples: 1000
        max_samples: 10000
      profile: default
      rabbitmq:
        bind: 0.0.0.0
        cookie_file: /etc/mainstay/cookie/cookie
        data_dir: /var/lib/rabbitmq/mnesia
        dist_port: 25672
        parameters:
          load_definitions: /etc/mainstay/definitions
          total_memory_available_override_value: "1717986919"
        plugins:
        - rabbitmq_management
        port: 5672
        probe_password_file: /etc/mainstay/passwords/agent
        probe_user_file: /etc/mainstay/passwords/agent-name
        stop_timeout: 60s
      shared_settings: /etc/mainstay/shared/settings.yaml
      shim:
        socket: /run/mainstay/shim/shim.sock
      sync_count: 1
      tls:
        ca: /etc/mainstay/tls/ca.crt
        cert: /etc/mainstay/tls/tls.crt
        key: /etc/mainstay/tls/tls.key
        peer_name: agent.pg.mainstay
helm/rabbitmq/ci/maximal-values.yaml:
  env:
    MAINSTAY_ADVERTISE_DATABASE: 10.0.0.1:5672
    MAINSTAY_ADVERTISE_PEER: 10.0.0.1:7400
    MAINSTAY_CONFIG: /etc/mainstay/config/mainstay.yaml
    MAINSTAY_KUBERNETES_NAMESPACE: db
    MAINSTAY_LOG_LEVEL: warn
    MAINSTAY_NAME: pg-db-0
    MAINSTAY_RABBITMQ_NODE: rabbit@pg-db-0.pg-db-members.db.svc
    MAINSTAY_UID: '0'
    POD_IP: 10.0.0.1
  files:
    definitions-20-chart.json: |
      {
        "permissions": [
          {
            "configure": ".*",
            "read": ".*",
            "user": "admin",
            "vhost": "/",
            "write": ".*"
          },
          {
            "configure": "^amq\\.gen-.*",
            "read": "^amq\\.gen-.*",
            "user": "mainstay",
            "vhost": "_mainstay",
            "write": "^(amq\\.default|amq\\.gen-.*)$"
          },
          {
            "configure": "^_mainstay\\.audit$",
            "read": "^(_mainstay\\.audit|amq\\.rabbitmq\\.event)$",
            "user": "mainstay",
            "vhost": "/",
            "write": "^_mainstay\\.audit$"
          }
        ],
        "vhosts": [
          {
            "name": "/"
          },
          {
            "name": "_mainstay"
          }
        ]
      }
    definitions-30-own.json: |
      {
        "policies": [
          {
            "apply-to": "queues",
            "definition": {
              "max-length": 100000
            },
            "name": "limit",
            "pattern": ".*",
            "priority": 0,
            "vhost": "shop"
          }
        ],
        "vhosts": [
          {
            "name": "shop"
          }
        ]
      }
    mainstay.yaml: |
      audit:
        database_log: true
        database_log_burst: 5000
        database_log_level: warn
        database_log_rate: 100
        enabled: true
        probes: true
      cluster: pg-db
      durability: guarded
      election:
        failsafe: true
        lease: 20s
        lock: lease
        takeover: quorum
      engine: rabbitmq
      http:
        allow:
        - 10.0.0.0/8
        - fd00::/8
        - 192.0.2.7
        password_file: /etc/mainstay/http/password
        patroni: true
        patroni_metrics: false
        tls: true
        user: admin
      kubernetes:
        events: false
        lock_name: pg-db-mainstay
      listen:
        admin: unix:/run/mainstay-admin/admin.sock
        grpc: 0.0.0.0:7400
        http: 0.0.0.0:7401
      log:
        format: text
        level: debug
      members:
      - name: pg-db-0
        peer: pg-db-0.pg-db-members.db.svc:7400
      - name: pg-db-1
        peer: pg-db-1.pg-db-members.db.svc:7400
      - name: pg-db-2
        peer: pg-db-2.pg-db-members.db.svc:7400
      - name: pg-db-3
        peer: pg-db-3.pg-db-members.db.svc:7400
      - name: pg-db-4
        peer: pg-db-4.pg-db-members.db.svc:7400
      metrics:
        max_family_samples: 500
        max_samples: 5000
        slow_interval: 5m
      probe:
        interval: 300ms
      profile: default
      rabbitmq:
        backup_dir: /var/lib/rabbitmq/backups
        backup_interval: 10m
        backup_keep: 100
        bind: 0.0.0.0
        cookie_file: /etc/mainstay/cookie/cookie
        data_dir: /var/lib/rabbitmq/mnesia
        dist_port: 25672
        parameters:
          consumer_timeout: "3600000"
          disk_free_limit.absolute: 4GB
          heartbeat: "30"
          listeners.ssl.default: "5671"
          load_definitions: /etc/mainstay/definitions
          log.console.level: warning
          management.ssl.cacertfile: /etc/rabbitmq-tls/ca/ca.crt
          management.ssl.certfile: /etc/rabbitmq-tls/server/tls.crt
          management.ssl.keyfile: /etc/rabbitmq-tls/server/tls.key
          management.ssl.port: "15671"
          management.tcp.port: "15672"
          ssl_options.cacertfile: /etc/rabbitmq-tls/ca/ca.crt
          ssl_options.certfile: /etc/rabbitmq-tls/server/tls.crt
          ssl_options.keyfile: /etc/rabbitmq-tls/server/tls.key
          ssl_options.verify: verify_peer
          ssl_options.versions.1: tlsv1.3
          ssl_options.versions.2: tlsv1.2
          total_memory_available_override_value: "3435973837"
          vm_memory_high_watermark.relative: "0.5"
        plugins:
        - rabbitmq_management
        - rabbitmq_mqtt
        - rabbitmq_stomp
        - rabbitmq_stream
        - rabbitmq_web_mqtt
        - rabbitmq_web_stomp
        - rabbitmq_shovel
        port: 5672
        probe_interval: 10s
        probe_password_file: /etc/mainstay/passwords/agent
        probe_user_file: /etc/mainstay/passwords/agent-name
        rotation_grace: 1h
        stop_timeout: 120s
        topology_apply: true
        topology_file: /etc/mainstay/config/topology.yaml
        topology_interval: 30s
      shared_settings: /etc/mainstay/shared/settings.yaml
      shim:
        socket: /run/mainstay/shim/shim.sock
      sync_count: 1
      tags:
        priority: 200
      tls:
        ca: /etc/mainstay/tls/ca.crt
        cert: /etc/mainstay/tls/tls.crt
        key: /etc/mainstay/tls/tls.key
        peer_name: agent.pg-db.mainstay
    topology.yaml: |
      permissions:
      - permissions:
          read: .*
          write: .*
        user: shop
        vhost: shop
      queues:
      - name: orders
        vhost: shop
      users:
      - name: shop
        passwordFile: /etc/mainstay/users/shop-login/password
        rotation:
        - shop-a
        - shop-b
        usernameFile: /etc/mainstay/users/shop-login/username
      vhosts:
      - defaultQueueType: quorum
        limits:
          connections: 500
        name: shop
helm/rabbitmq/ci/minimal-values.yaml:
  env:
    MAINSTAY_ADVERTISE_DATABASE: 10.0.0.1:5672
    MAINSTAY_ADVERTISE_PEER: 10.0.0.1:7400
    MAINSTAY_CONFIG: /etc/mainstay/config/mainstay.yaml
    MAINSTAY_KUBERNETES_NAMESPACE: db
    MAINSTAY_NAME: pg-0
    MAINSTAY_RABBITMQ_NODE: rabbit@pg-0.pg-members.db.svc
    MAINSTAY_UID: '0'
    POD_IP: 10.0.0.1
  files:
    definitions-20-chart.json: |
      {
        "permissions": [
          {
            "configure": ".*",
            "read": ".*",
            "user": "default_user",
            "vhost": "/",
            "write": ".*"
          },
          {
            "configure": "^amq\\.gen-.*",
            "read": "^amq\\.gen-.*",
            "user": "mainstay",
            "vhost": "_mainstay",
            "write": "^(amq\\.default|amq\\.gen-.*)$"
          },
          {
            "configure": "^_mainstay\\.audit$",
            "read": "^(_mainstay\\.audit|amq\\.rabbitmq\\.event)$",
            "user": "mainstay",
            "vhost": "/",
            "write": "^_mainstay\\.audit$"
          }
        ],
        "vhosts": [
          {
            "name": "/"
          },
          {
            "name": "_mainstay"
          }
        ]
      }
    mainstay.yaml: |
      audit:
        database_log: true
        database_log_burst: 5000
        database_log_level: info
        database_log_rate: 1000
        enabled: false
        probes: false
      cluster: pg
      durability: guarded
      election:
        failsafe: true
        lock: configmap
        takeover: quorum
      engine: rabbitmq
      http:
        patroni: true
        patroni_metrics: false
        tls: false
      kubernetes:
        lock_name: pg-mainstay
      listen:
        admin: unix:/run/mainstay-admin/admin.sock
        grpc: 0.0.0.0:7400
        http: 0.0.0.0:7401
      log:
        format: json
        level: info
      members:
      - name: pg-0
        peer: pg-0.pg-members.db.svc:7400
      metrics:
        max_family_samples: 1000
        max_samples: 10000
      profile: default
      rabbitmq:
        bind: 0.0.0.0
        cookie_file: /etc/mainstay/cookie/cookie
        data_dir: /var/lib/rabbitmq/mnesia
        dist_port: 25672
        parameters:
          load_definitions: /etc/mainstay/definitions
          total_memory_available_override_value: "1717986919"
        plugins: []
        port: 5672
        probe_password_file: /etc/mainstay/passwords/agent
        probe_user_file: /etc/mainstay/passwords/agent-name
        stop_timeout: 60s
      shared_settings: /etc/mainstay/shared/settings.yaml
      shim:
        socket: /run/mainstay/shim/shim.sock
      sync_count: 1
      tls:
        ca: /etc/mainstay/tls/ca.crt
        cert: /etc/mainstay/tls/tls.crt
        key: /etc/mainstay/tls/tls.key
        peer_name: agent.pg.mainstay
helm/rabbitmq/ci/rabbitmqcluster-style-values.yaml:
  env:
    MAINSTAY_ADVERTISE_DATABASE: 10.0.0.1:5672
    MAINSTAY_ADVERTISE_PEER: 10.0.0.1:7400
    MAINSTAY_CONFIG: /etc/mainstay/config/mainstay.yaml
    MAINSTAY_KUBERNETES_NAMESPACE: db
    MAINSTAY_NAME: pg-0
    MAINSTAY_RABBITMQ_NODE: rabbit@pg-0.pg-members.db.svc
    MAINSTAY_UID: '0'
    POD_IP: 10.0.0.1
  files:
    definitions-20-chart.json: |
      {
        "permissions": [
          {
            "configure": ".*",
            "read": ".*",
            "user": "default_user",
            "vhost": "/",
            "write": ".*"
          },
          {
            "configure": "^amq\\.gen-.*",
            "read": "^amq\\.gen-.*",
            "user": "mainstay",
            "vhost": "_mainstay",
            "write": "^(amq\\.default|amq\\.gen-.*)$"
          },
          {
            "configure": "^_mainstay\\.audit$",
            "read": "^(_mainstay\\.audit|amq\\.rabbitmq\\.event)$",
            "user": "mainstay",
            "vhost": "/",
            "write": "^_mainstay\\.audit$"
          }
        ],
        "vhosts": [
          {
            "name": "/"
          },
          {
            "name": "_mainstay"
          }
        ]
      }
    mainstay.yaml: |
      audit:
        database_log: true
        database_log_burst: 5000
        database_log_level: info
        database_log_rate: 1000
        enabled: true
        probes: false
      cluster: pg
      durability: guarded
      election:
        failsafe: true
        lock: configmap
        takeover: quorum
      engine: rabbitmq
      http:
        patroni: true
        patroni_metrics: false
        tls: false
      kubernetes:
        lock_name: pg-mainstay
      listen:
        admin: unix:/run/mainstay-admin/admin.sock
        grpc: 0.0.0.0:7400
        http: 0.0.0.0:7401
      log:
        format: json
        level: info
      members:
      - name: pg-0
        peer: pg-0.pg-members.db.svc:7400
      - name: pg-1
        peer: pg-1.pg-members.db.svc:7400
      - name: pg-2
        peer: pg-2.pg-members.db.svc:7400
      metrics:
        max_family_samples: 1000
        max_samples: 10000
      profile: default
      rabbitmq:
        bind: 0.0.0.0
        cookie_file: /etc/mainstay/cookie/cookie
        data_dir: /var/lib/rabbitmq/mnesia
        dist_port: 25672
        parameters:
          consumer_timeout: "3600000"
          listeners.ssl.default: "5671"
          load_definitions: /etc/mainstay/definitions
          log.console.level: info
          management.ssl.certfile: /etc/rabbitmq-tls/server/tls.crt
          management.ssl.keyfile: /etc/rabbitmq-tls/server/tls.key
          management.ssl.port: "15671"
          management.tcp.port: "15672"
          ssl_options.certfile: /etc/rabbitmq-tls/server/tls.crt
          ssl_options.keyfile: /etc/rabbitmq-tls/server/tls.key
          ssl_options.versions.1: tlsv1.3
          ssl_options.versions.2: tlsv1.2
          total_memory_available_override_value: "1717986919"
          vm_memory_high_watermark.relative: "0.6"
        plugins:
        - rabbitmq_management
        - rabbitmq_shovel
        - rabbitmq_shovel_management
        port: 5672
        probe_password_file: /etc/mainstay/passwords/agent
        probe_user_file: /etc/mainstay/passwords/agent-name
        stop_timeout: 60s
      shared_settings: /etc/mainstay/shared/settings.yaml
      shim:
        socket: /run/mainstay/shim/shim.sock
      sync_count: 1
      tls:
        ca: /etc/mainstay/tls/ca.crt
        cert: /etc/mainstay/tls/tls.crt
        key: /etc/mainstay/tls/tls.key
        peer_name: agent.pg.mainstay
helm/redis/ci/default-values.yaml:
  env:
    MAINSTAY_ADVERTISE_DATABASE: 10.0.0.1:6379
    MAINSTAY_ADVERTISE_PEER: 10.0.0.1:7400
    MAINSTAY_CONFIG: /etc/mainstay/config/mainstay.yaml
    MAINSTAY_KUBERNETES_NAMESPACE: db
    MAINSTAY_NAME: pg-0
    MAINSTAY_UID: '0'
    POD_IP: 10.0.0.1
  files:
    mainstay.yaml: |
      audit:
        database_log: true
        database_log_burst: 5000
        database_log_level: info
        database_log_rate: 1000
        enabled: true
        probes: false
      cluster: pg
      durability: async
      election:
        failsafe: true
        lock: configmap
        takeover: quorum
      engine: redis
      http:
        patroni: true
        patroni_metrics: false
        tls: false
      kubernetes:
        lock_name: pg-mainstay
      listen:
        admin: unix:/run/mainstay-admin/admin.sock
        grpc: 0.0.0.0:7400
        http: 0.0.0.0:7401
      log:
        format: json
        level: info
      members:
      - name: pg-0
        peer: pg-0.pg-members.db.svc:7400
      - name: pg-1
        peer: pg-1.pg-members.db.svc:7400
      - name: pg-2
        peer: pg-2.pg-members.db.svc:7400
      metrics:
        max_family_samples: 1000
        max_samples: 10000
      profile: default
      redis:
        bin_dir: /usr/local/bin
        bind: '* -::*'
        data_dir: /data/redis
        min_replicas: 0
        parameters: {}
        port: 6379
        replication_password_file: /etc/mainstay/passwords/replication
        socket: /run/redis/redis.sock
        users_file: /etc/mainstay/config/users.acl
      shared_settings: /etc/mainstay/shared/settings.yaml
      shim:
        socket: /run/mainstay/shim/shim.sock
      sync_count: 1
      tls:
        ca: /etc/mainstay/tls/ca.crt
        cert: /etc/mainstay/tls/tls.crt
        key: /etc/mainstay/tls/tls.key
        peer_name: agent.pg.mainstay
    users.acl: |
      # A line for each user. Nobody else may log in.
      user default on passwords=/etc/mainstay/users/default ~* &* +@all -@admin
helm/redis/ci/maximal-values.yaml:
  env:
    MAINSTAY_ADVERTISE_DATABASE: '[10.0.0.1]:6379'
    MAINSTAY_ADVERTISE_PEER: '[10.0.0.1]:7400'
    MAINSTAY_CONFIG: /etc/mainstay/config/mainstay.yaml
    MAINSTAY_KUBERNETES_NAMESPACE: db
    MAINSTAY_LOG_LEVEL: warn
    MAINSTAY_NAME: pg-db-0
    MAINSTAY_UID: '0'
    POD_IP: 10.0.0.1
  files:
    mainstay.yaml: |
      audit:
        database_log: true
        database_log_burst: 5000
        database_log_level: warn
        database_log_rate: 100
        enabled: true
        probes: true
      cluster: pg-db
      durability: async
      election:
        failsafe: false
        handover: 15s
        lock: lease
        takeover: quorum
      engine: redis
      http:
        allow:
        - 10.0.0.0/8
        - fd00::/8
        - 192.0.2.7
        password_file: /etc/mainstay/http/password
        patroni: true
        patroni_metrics: true
        tls: true
        user: admin
      kubernetes:
        events: false
        lock_name: pg-db-mainstay
      listen:
        admin: unix:/run/mainstay-admin/admin.sock
        grpc: '[::]:7400'
        http: '[::]:7401'
      log:
        format: text
        level: debug
      members:
      - name: pg-db-0
        peer: pg-db-0.pg-db-members.db.svc:7400
      - name: pg-db-1
        peer: pg-db-1.pg-db-members.db.svc:7400
      - name: pg-db-2
        peer: pg-db-2.pg-db-members.db.svc:7400
      - name: pg-db-3
        peer: pg-db-3.pg-db-members.db.svc:7400
      - name: pg-db-4
        peer: pg-db-4.pg-db-members.db.svc:7400
      metrics:
        max_family_samples: 500
        max_samples: 5000
        slow_interval: 5m
      probe:
        interval: 300ms
      profile: fast
      redis:
        bin_dir: /usr/local/bin
        bind: '* -::*'
        data_dir: /data/redis
        min_replicas: 1
        parameters:
          appendonly: "yes"
          client-output-buffer-limit: replica 512mb 128mb 60
          databases: "64"
          hz: "50"
          io-threads: "2"
          lazyfree-lazy-eviction: "no"
          maxmemory: 3gb
          maxmemory-policy: allkeys-lru
          save: ""
          tls-auth-clients: "yes"
          tls-ca-cert-file: /etc/redis-tls/ca.crt
          tls-cert-file: /etc/redis-tls/tls.crt
          tls-key-file: /etc/redis-tls/tls.key
          tls-port: "6390"
        port: 6379
        replication_password_file: /etc/mainstay/passwords/replication
        sentinel_listen: '[::]:26380'
        sentinel_names:
        - mymaster
        - old-name
        sentinel_password_file: /etc/mainstay/sentinel/passwords
        socket: /run/redis/redis.sock
        sync_timeout: 30m
        users_file: /etc/mainstay/config/users.acl
      shared_settings: /etc/mainstay/shared/settings.yaml
      shim:
        socket: /run/mainstay/shim/shim.sock
      sync_count: 1
      tags:
        priority: 200
      tls:
        ca: /etc/mainstay/tls/ca.crt
        cert: /etc/mainstay/tls/tls.crt
        key: /etc/mainstay/tls/tls.key
        peer_name: agent.pg-db.mainstay
    users.acl: |
      # A line for each user. Nobody else may log in.
      user Report.Reader on passwords=/etc/mainstay/users/Report.Reader ~* +@read
      user app on passwords=/etc/mainstay/users/app ~app:* &app:* +@all -@admin -@dangerous
      user open_one on nopass ~open:* +@read
helm/redis/ci/minimal-values.yaml:
  env:
    MAINSTAY_ADVERTISE_DATABASE: 10.0.0.1:6379
    MAINSTAY_ADVERTISE_PEER: 10.0.0.1:7400
    MAINSTAY_CONFIG: /etc/mainstay/config/mainstay.yaml
    MAINSTAY_KUBERNETES_NAMESPACE: db
    MAINSTAY_NAME: pg-0
    MAINSTAY_UID: '0'
    POD_IP: 10.0.0.1
  files:
    mainstay.yaml: |
      audit:
        database_log: true
        database_log_burst: 5000
        database_log_level: info
        database_log_rate: 1000
        enabled: false
        probes: false
      cluster: pg
      durability: async
      election:
        failsafe: true
        lock: configmap
        takeover: quorum
      engine: redis
      http:
        patroni: true
        patroni_metrics: false
        tls: false
      kubernetes:
        lock_name: pg-mainstay
      listen:
        admin: unix:/run/mainstay-admin/admin.sock
        grpc: 0.0.0.0:7400
        http: 0.0.0.0:7401
      log:
        format: json
        level: info
      members:
      - name: pg-0
        peer: pg-0.pg-members.db.svc:7400
      metrics:
        max_family_samples: 1000
        max_samples: 10000
      profile: default
      redis:
        bin_dir: /usr/local/bin
        bind: '* -::*'
        data_dir: /data/redis
        min_replicas: 0
        parameters:
          protected-mode: "no"
        port: 6379
        replication_password_file: /etc/mainstay/passwords/replication
        socket: /run/redis/redis.sock
        users_file: /etc/mainstay/config/users.acl
      shared_settings: /etc/mainstay/shared/settings.yaml
      shim:
        socket: /run/mainstay/shim/shim.sock
      sync_count: 1
      tls:
        ca: /etc/mainstay/tls/ca.crt
        cert: /etc/mainstay/tls/tls.crt
        key: /etc/mainstay/tls/tls.key
        peer_name: agent.pg.mainstay
    users.acl: |
      # A line for each user. Nobody else may log in.
      user default on nopass ~* &* +@all -@admin
helm/redis/ci/spotahome-style-values.yaml:
  env:
    MAINSTAY_ADVERTISE_DATABASE: 10.0.0.1:6379
    MAINSTAY_ADVERTISE_PEER: 10.0.0.1:7400
    MAINSTAY_CONFIG: /etc/mainstay/config/mainstay.yaml
    MAINSTAY_KUBERNETES_NAMESPACE: db
    MAINSTAY_NAME: pg-0
    MAINSTAY_UID: '0'
    POD_IP: 10.0.0.1
  files:
    mainstay.yaml: |
      audit:
        database_log: true
        database_log_burst: 5000
        database_log_level: info
        database_log_rate: 1000
        enabled: true
        probes: false
      cluster: pg
      durability: async
      election:
        failsafe: true
        lock: configmap
        takeover: quorum
      engine: redis
      http:
        patroni: true
        patroni_metrics: false
        tls: false
      kubernetes:
        lock_name: pg-mainstay
      listen:
        admin: unix:/run/mainstay-admin/admin.sock
        grpc: 0.0.0.0:7400
        http: 0.0.0.0:7401
      log:
        format: json
        level: info
      members:
      - name: pg-0
        peer: pg-0.pg-members.db.svc:7400
      - name: pg-1
        peer: pg-1.pg-members.db.svc:7400
      - name: pg-2
        peer: pg-2.pg-members.db.svc:7400
      metrics:
        max_family_samples: 1000
        max_samples: 10000
      profile: default
      redis:
        bin_dir: /usr/local/bin
        bind: '* -::*'
        data_dir: /data/redis
        min_replicas: 0
        parameters:
          client-output-buffer-limit: normal 0 0 0
          hz: "50"
          maxmemory: 300mb
          maxmemory-policy: allkeys-lru
          save: 900 1 300 10
          slowlog-log-slower-than: "1000"
          slowlog-max-len: "128"
          tcp-keepalive: "60"
          timeout: "60"
        port: 6379
        replication_password_file: /etc/mainstay/passwords/replication
        sentinel_listen: 0.0.0.0:26379
        sentinel_names:
        - mymaster
        socket: /run/redis/redis.sock
        users_file: /etc/mainstay/config/users.acl
      shared_settings: /etc/mainstay/shared/settings.yaml
      shim:
        socket: /run/mainstay/shim/shim.sock
      sync_count: 1
      tls:
        ca: /etc/mainstay/tls/ca.crt
        cert: /etc/mainstay/tls/tls.crt
        key: /etc/mainstay/tls/tls.key
        peer_name: agent.pg.mainstay
    users.acl: |
      # A line for each user. Nobody else may log in.
      user default on passwords=/etc/mainstay/users/default ~* &* +@all -@admin
