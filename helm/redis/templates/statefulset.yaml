{{- include "mainstay.statefulSet" (dict "root" . "volumes" (include "redis.growth" .) "container" "redis" "restartConfig" (include "redis.restartConfig" .) "pod" (include "redis.pod" .)
  "podAnnotations" (include "mainstay.backup.podAnnotations" (dict "root" . "container" "redis") | fromJson)) }}
