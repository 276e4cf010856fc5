global: {storageClass: fast, domain: example.org}
web: {replicas: 2, adminPassword: hunter2a}
postgresql:
  enabled: true
  auth: {username: forum, database: forum, existingSecret: forum-db}
cache-redis:
  architecture: standalone
  auth: {enabled: false}
