# Follows another server, with every setting of the link.
source: {address: "rd.east.example.org:6380, [fd00::1]", caSecret: east-ca, certSecret: west-client, user: default, existingSecret: east-login,
         existingSecretKey: redis-password, returnAddress: "rd.west.example.org:6379"}
redis:
  users:
    default: {existingSecret: east-login, existingSecretKey: redis-password}
service:
  source: {type: LoadBalancer, annotations: {lb: internal}, loadBalancerSourceRanges: [192.0.2.0/24]}
networkPolicy:
  strict: true
  source: [{ipBlock: {cidr: 192.0.2.0/24}}]
