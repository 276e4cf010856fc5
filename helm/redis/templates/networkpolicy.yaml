{{- $tls := .Values.redis.tls -}}
{{- $more := concat (ternary (list .Values.sentinel.port) list .Values.sentinel.enabled) (ternary (list $tls.port) list (not (empty $tls.existingSecret))) -}}
{{- include "mainstay.networkPolicy" (merge (dict "root" . "port" 6379 "more" $more) (include "mainstay.backup.network" . | fromJson) (include "redis.source.network" . | fromJson)) }}
