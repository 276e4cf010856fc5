{{- include "mainstay.rbac" (dict "root" . "volumes" (include "postgresql.growth" .)) }}
