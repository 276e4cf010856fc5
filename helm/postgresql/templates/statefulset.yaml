{{- include "mainstay.statefulSet" (dict "root" . "container" "postgres" "restartConfig" (include "postgresql.restartConfig" .) "pod" (include "postgresql.pod" .)
  "podAnnotations" (include "postgresql.skipContainers" . | fromJson)) }}
