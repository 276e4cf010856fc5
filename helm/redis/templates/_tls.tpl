{{/* The servers' certificate, as mainstay.serverTls gives it. JSON. */}}
{{- define "redis.tls" -}}
{{- $sentinel := .Values.sentinel.service.name | default (printf "%s-sentinel" (include "mainstay.fullname" .)) -}}
{{- include "mainstay.serverTls" (dict "root" . "existingSecret" .Values.redis.tls.existingSecret "verifiesCa" true "services" (list $sentinel) "blocker" (include "redis.tlsBlocker" .)) -}}
{{- end -}}

{{- define "redis.tlsBlocker" -}}
{{- $taken := list (int .Values.mainstay.ports.grpc) (int .Values.mainstay.ports.http) (int .Values.sentinel.port) -}}
{{- range concat (.Values.extraContainers | default list) (.Values.extraInitContainers | default list) }}{{ range .ports }}{{ $taken = append $taken (int .containerPort) }}{{ end }}{{ end -}}
{{- $parameter := include "mainstay.ownParameters" (dict "root" . "section" "redis") | regexFind `"tls-(port|[a-z-]+-(file|dir))"` -}}
{{- if $parameter -}}
the parameter {{ $parameter }} is set
{{- else if has (int .Values.redis.tls.port) $taken -}}
something else in the pod listens on redis.tls.port
{{- end -}}
{{- end -}}

{{/* The port for TLS, or none. JSON, a list. */}}
{{- define "redis.tlsPorts" -}}
[{{ if (include "redis.tls" . | fromJson).secret }}{{ int .Values.redis.tls.port }}{{ end }}]
{{- end -}}

{{/* The same, as mainstay.services takes it. */}}
{{- define "redis.tlsServicePorts" -}}
{{- $tls := include "redis.tls" . | fromJson -}}
[{{ if $tls.secret }}{{ toJson (dict "name" "tcp-redis-tls" "port" .Values.redis.tls.port "target" .Values.redis.tls.port "internal" (not $tls.explicit)) }}{{ end }}]
{{- end -}}

{{/* The server's parameters that need the certificate's files; {} without one. JSON. */}}
{{- define "redis.tlsParameters" -}}
{{- $out := dict -}}
{{- range include "redis.tlsPorts" . | fromJsonArray -}}
{{- $out = dict "tls-port" (toString (int .)) "tls-cert-file" "/etc/redis-tls/tls.crt" "tls-key-file" "/etc/redis-tls/tls.key" "tls-ca-cert-file" "/etc/redis-tls/ca.crt" -}}
{{- end -}}
{{- toJson $out -}}
{{- end -}}
