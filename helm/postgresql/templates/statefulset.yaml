{{- include "mainstay.statefulSet" (dict "root" . "volumes" (include "postgresql.growth" .) "container" "postgres" "restartConfig" (include "postgresql.restartConfig" .) "pod" (include "postgresql.pod" .)
  "podAnnotations" (include "mainstay.backup.podAnnotations" (dict "root" . "container" "postgres") | fromJson)) }}
