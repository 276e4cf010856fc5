replicaCount: 3
image: {tag: "3.13"}
auth:
  password: hunter2a
  erlangCookie: hunter2b
  tls: {enabled: true, existingSecret: jobs-tls, failIfNoPeerCert: false, serverKey: hunter2c}
extraPlugins: rabbitmq_shovel rabbitmq_delayed_message_exchange
queue_leader_locator: client-local
memoryHighWatermark: {enabled: true, type: absolute, value: 512Mi}
loadDefinition: {enabled: true, existingSecret: jobs-definitions}
extraSecrets: {other: {password: hunter2d}}
extraConfiguration: |
  heartbeat = 30
  default_vhost = {{ .Release.Name }}
podAntiAffinityPreset: ""
service: {ports: {amqp: 5673, manager: 15673}}
ingress: {enabled: true, hostname: jobs.example.org}
