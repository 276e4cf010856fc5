{{- include "mainstay.statefulSet" (dict "root" . "volumes" (include "rabbitmq.growth" .) "container" "rabbitmq" "restartConfig" (include "rabbitmq.restartConfig" .) "pod" (include "rabbitmq.pod" .)
  "podAnnotations" (include "mainstay.backup.podAnnotations" (dict "root" . "container" "rabbitmq") | fromJson)) }}
