{{/*
The server's certificate: the user's, or one that is generated. Its authority's key is kept, so that clients go on trusting it when names are added.
*/}}

{{/* The name of its Secret; "" without TLS. */}}
{{- define "postgresql.serverTlsSecret" -}}
{{- $p := .Values.postgresql -}}
{{- $tls := $p.serverTls | default dict -}}
{{- if and $tls.generate $p.serverTlsSecret -}}
{{- fail (printf "postgresql.serverTlsSecret (%s) and postgresql.serverTls.generate exclude each other: choose one" $p.serverTlsSecret) -}}
{{- else if and $tls.names (not $tls.generate) -}}
{{- fail "postgresql.serverTls.names are for a generated certificate: set postgresql.serverTls.generate=true, or remove them" -}}
{{- end -}}
{{- if $tls.generate }}{{ include "mainstay.fullname" . }}-server-tls{{ else }}{{ $p.serverTlsSecret | default "" }}{{ end -}}
{{- end -}}

{{/* The names in a generated one. Services that are off count too, so that switching one on restarts nothing. JSON, a list. */}}
{{- define "postgresql.serverTlsNames" -}}
{{- $out := list -}}
{{- if (.Values.postgresql.serverTls | default dict).generate -}}
{{- $ns := .Release.Namespace -}}
{{- range list "primary" "replicas" "any" "source" -}}
{{- $name := include "mainstay.serviceName" (dict "root" $ "key" .) -}}
{{- $out = concat $out (list $name (printf "%s.%s" $name $ns) (printf "%s.%s.svc" $name $ns) (printf "%s.%s.svc.cluster.local" $name $ns)) -}}
{{- end -}}
{{- $out = concat $out (.Values.postgresql.serverTls.names | default list | sortAlpha) | uniq -}}
{{- end -}}
{{- toJson $out -}}
{{- end -}}

{{/* The descriptions of the authority's Secret and the server's, or none. JSON, a list. */}}
{{- define "postgresql.serverTlsSecrets" -}}
{{- $out := list -}}
{{- with include "postgresql.serverTlsNames" . | fromJsonArray -}}
{{- $full := include "mainstay.fullname" $ -}}
{{- $ca := printf "%s-server-ca" $full -}}
{{- $out = list
  (dict "name" $ca "type" "kubernetes.io/tls" "certificate" (dict "subject" (printf "%s authority" $full) "days" 3650))
  (dict "name" (include "postgresql.serverTlsSecret" $) "type" "kubernetes.io/tls" "annotations" (dict "mainstay.io/names" (join "," . | sha256sum | trunc 16))
    "certificate" (dict "subject" $full "dns" . "days" 3650 "issuerSecret" $ca)) -}}
{{- end -}}
{{- toJson $out -}}
{{- end -}}
