# One of three machines, db1 to db3, as /etc/mainstay/MEMBER.yaml. Replace MEMBER by the machine's name. The steps: ../docs/BY_HAND.md
cluster: main
name: MEMBER
engine: postgresql
members:
  - {name: db1, peer: "db1:7400"}
  - {name: db2, peer: "db2:7400"}
  - {name: db3, peer: "db3:7400"}
election: {lock: configmap}
kubernetes: {kubeconfig: /etc/mainstay/secrets/kubeconfig, namespace: mainstay, events: false}
listen: {grpc: "0.0.0.0:7400", http: "0.0.0.0:7401", admin: "unix:/run/mainstay/MEMBER/admin.sock"}
advertise: {peer: "MEMBER:7400", database: "MEMBER:5432"}
tls: {ca: /etc/mainstay/secrets/ca.crt, cert: /etc/mainstay/secrets/tls.crt, key: /etc/mainstay/secrets/tls.key}
shim: {socket: /run/mainstay/MEMBER/shim.sock}
log: {format: text}
postgresql:
  data_dir: /var/lib/mainstay/MEMBER/data
  bin_dir: /usr/lib/postgresql/15/bin
  socket_dir: /run/mainstay/MEMBER
  listen_addresses: "*"
  password_file: /etc/mainstay/secrets/passwords
  users:
    - {name: app, password_file: /etc/mainstay/secrets/app}
  databases:
    - {name: app, owner: app}
