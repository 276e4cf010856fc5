# One of three machines, db1 to db3, as /etc/mainstay/MEMBER.yaml. Replace MEMBER by the machine's name. The steps: ../docs/BY_HAND.md
cluster: main
name: MEMBER
engine: rabbitmq
members:
  - {name: db1, peer: "db1:7400"}
  - {name: db2, peer: "db2:7400"}
  - {name: db3, peer: "db3:7400"}
election: {lock: configmap}
kubernetes: {kubeconfig: /etc/mainstay/secrets/kubeconfig, namespace: mainstay, events: false}
listen: {grpc: "0.0.0.0:7400", http: "0.0.0.0:7401", admin: "unix:/run/mainstay/MEMBER/admin.sock"}
advertise: {peer: "MEMBER:7400", database: "MEMBER:5672"}
tls: {ca: /etc/mainstay/secrets/ca.crt, cert: /etc/mainstay/secrets/tls.crt, key: /etc/mainstay/secrets/tls.key}
shim: {socket: /run/mainstay/MEMBER/shim.sock}
log: {format: text}
rabbitmq:
  data_dir: /var/lib/mainstay/MEMBER/data
  node: rabbit@MEMBER
  bind: 0.0.0.0
  # One password, the same on all machines.
  cookie_file: /etc/mainstay/secrets/cookie
