{{- include "mainstay.podMonitor" (dict "root" . "serverTls" (include "redis.tls" . | fromJson)) }}
