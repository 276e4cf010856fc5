# As /etc/mainstay/coordinator.yaml: a coordinator for the three members on one machine of ../docs/BY_HAND.md.
# For agents on other machines it needs a certificate: ../docs/COORDINATOR.md
agents: ["127.0.0.1:7441", "127.0.0.1:7442", "127.0.0.1:7443"]
listen: {grpc: "unix:/run/mainstay-coordinator/coordinator.sock"}
lock: {path: /var/lib/mainstay-coordinator}
log: {format: text}
