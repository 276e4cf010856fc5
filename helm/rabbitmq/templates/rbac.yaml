{{- include "mainstay.rbac" (dict "root" . "volumes" (include "rabbitmq.growth" .) "memory" (include "rabbitmq.memoryName" .) "roles" false) }}
