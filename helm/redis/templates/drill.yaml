{{- include "mainstay.drill" (dict "root" . "engine" (include "redis.drill" .)) }}
