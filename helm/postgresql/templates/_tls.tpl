{{/* The servers' certificate, as mainstay.serverTls gives it. JSON. */}}
{{- define "postgresql.tls" -}}
{{- $p := .Values.postgresql -}}
{{- $own := $p.serverTls | default dict -}}
{{- if and $own.generate $p.serverTlsSecret -}}
{{- fail (printf "postgresql.serverTlsSecret (%s) and postgresql.serverTls.generate exclude each other: choose one" $p.serverTlsSecret) -}}
{{- else if and $own.names (not $own.generate) -}}
{{- fail "postgresql.serverTls.names are for a generated certificate: set postgresql.serverTls.generate=true, or remove them" -}}
{{- else if and (.Values.tls | default dict).required (include "postgresql.sslIsOff" .) -}}
{{- fail "tls.required would refuse all clients, because the parameter ssl is off: remove either" -}}
{{- end -}}
{{- include "mainstay.serverTls" (dict "root" . "existingSecret" $p.serverTlsSecret "generate" $own.generate "names" $own.names "blocker" (include "postgresql.tlsBlocker" .)
  "services" (include "postgresql.pools.all" (dict "root" . "field" "serviceName") | fromJsonArray)) -}}
{{- end -}}

{{/* Most clients use TLS once it is offered, and then skip hostnossl lines. Lines that reject all plain text, or that are for TLS, show that it is expected. */}}
{{- define "postgresql.tlsBlocker" -}}
{{- $hba := dig "postgresql" "hba" list .Values.mainstay.extraConfig | default .Values.postgresql.hba | join "\n" -}}
{{- $parameter := include "mainstay.ownParameters" (dict "root" . "section" "postgresql") | regexFind `"ssl(_\w+_(file|dir|command))?"` -}}
{{- if $parameter -}}
the parameter {{ $parameter }} is set
{{- else if and (regexMatch `(?m)^\s*hostnossl\s` $hba) (not (regexMatch `(?m)^\s*(hostssl\s|hostnossl\s+all\s+all\s+(all|\S+/0)\s+reject)` $hba)) -}}
clients with TLS would skip the hostnossl lines of postgresql.hba
{{- end -}}
{{- end -}}

{{/* The server's parameters for it; {} without one. JSON. */}}
{{- define "postgresql.tlsParameters" -}}
{{- $dir := "/etc/mainstay/server-tls" -}}
{{- toJson (ternary dict (dict "ssl" "on" "ssl_cert_file" (print $dir "/tls.crt") "ssl_key_file" (print $dir "/tls.key")) (empty (include "postgresql.tls" . | fromJson).secret)) -}}
{{- end -}}

{{/* "yes" if the values switch the server's TLS off, whatever certificate it has. */}}
{{- define "postgresql.sslIsOff" -}}
{{- $off := false -}}
{{- range list .Values.postgresql.parameters (dig "postgresql" "parameters" dict (.Values.mainstay.extraConfig | default dict)) -}}
{{- range $name, $value := . }}{{ if eq (lower $name) "ssl" }}{{ $off = regexMatch "(?i)^(of|[fn0])" (toString $value) }}{{ end }}{{ end -}}
{{- end -}}
{{- if $off }}yes{{ end -}}
{{- end -}}

{{/* For NOTES.txt. */}}
{{- define "postgresql.tlsNote" -}}
{{- $tls := include "postgresql.tls" . | fromJson -}}
{{- include "mainstay.serverTls.note" $tls -}}
{{- if and $tls.secret (include "postgresql.sslIsOff" .) }}

WARNING: the parameter ssl is off, so PostgreSQL does not use the certificate in {{ $tls.secret }}, and all its traffic is plain text. Remove that parameter.
{{- end }}
{{- end -}}
