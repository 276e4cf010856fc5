# A site that follows another one's archive, and can hand over through its own.
source: {cluster: east, url: "s3://east-backups/db?endpoint=https://s3.east.example.org:9000", existingSecret: east-storage, caKey: ca.crt, identitySecret: east-key}
backup: {url: "s3://west-backups/db", existingSecret: west-storage}
postgresql:
  existingSecret: shared-passwords
networkPolicy:
  strict: true
