{{- include "mainstay.rbac" (dict "root" . "volumes" (include "redis.growth" .)) }}
