# One of three machines, db1 to db3, as /etc/mainstay/MEMBER.yaml. Replace MEMBER by the machine's name. The steps: ../docs/BY_HAND.md
cluster: main
name: MEMBER
engine: redis
members:
  - {name: db1, peer: "db1:7400"}
  - {name: db2, peer: "db2:7400"}
  - {name: db3, peer: "db3:7400"}
election: {lock: configmap}
kubernetes: {kubeconfig: /etc/mainstay/secrets/kubeconfig, namespace: mainstay, events: false}
listen: {grpc: "0.0.0.0:7400", http: "0.0.0.0:7401", admin: "unix:/run/mainstay/MEMBER/admin.sock"}
advertise: {peer: "MEMBER:7400", database: "MEMBER:6379"}
tls: {ca: /etc/mainstay/secrets/ca.crt, cert: /etc/mainstay/secrets/tls.crt, key: /etc/mainstay/secrets/tls.key}
shim: {socket: /run/mainstay/MEMBER/shim.sock}
log: {format: text}
redis:
  data_dir: /var/lib/mainstay/MEMBER/data
  socket: /run/mainstay/MEMBER/redis.sock
  bind: "* -::*"
  # One password, the same on all machines.
  replication_password_file: /etc/mainstay/secrets/replication
  # A line for each user, such as: user app on passwords=/etc/mainstay/secrets/app ~* &* +@all -@admin
  users_file: /etc/mainstay/secrets/users
