# A site that follows another, and can be followed by it.
source: {address: "pg.east.example.org:6432, [fd00::1]", caSecret: east-ca}
postgresql:
  existingSecret: shared-passwords
  serverTls: {generate: true, names: [pg.west.example.org]}
  users:
    app: {existingSecret: app-login}
    reports: {password: false}
  databases:
    app: {owner: app}
service:
  source: {type: LoadBalancer, port: 6432, annotations: {lb: internal}, loadBalancerSourceRanges: [192.0.2.0/24]}
networkPolicy:
  strict: true
  source: [{ipBlock: {cidr: 192.0.2.0/24}}]
