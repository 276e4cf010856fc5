{{/*
What is seen from outside: the sections http, metrics and audit of the agent's configuration, and the files that they name.
*/}}

{{- define "mainstay.http.secretName" -}}
{{ .Values.mainstay.http.existingSecret | default (printf "%s-http" (include "mainstay.fullname" .)) }}
{{- end -}}

{{/* The section http. JSON. */}}
{{- define "mainstay.http.config" -}}
{{- $h := .Values.mainstay.http -}}
{{- $out := dict "patroni" $h.patroni "patroni_metrics" .Values.mainstay.metrics.patroni "tls" $h.tls -}}
{{- if $h.user }}{{- $_ := set $out "user" $h.user -}}{{- $_ := set $out "password_file" "/etc/mainstay/http/password" -}}{{- end -}}
{{- if and $h.existingSecret (not $h.user) }}{{- fail "mainstay.http.existingSecret has no effect on its own: set mainstay.http.user as well" -}}{{- end -}}
{{- with $h.allow }}{{- $_ := set $out "allow" . -}}{{- end -}}
{{- toJson $out -}}
{{- end -}}

{{/* The section metrics. JSON. */}}
{{- define "mainstay.metrics.config" -}}
{{- $m := .Values.mainstay.metrics -}}
{{- if and $m.existingQueries $m.queries }}{{- fail "mainstay.metrics: queries and existingQueries exclude each other: choose one" -}}{{- end -}}
{{- $out := dict "max_samples" (int $m.maxSamples) "max_family_samples" (int $m.maxFamilySamples) -}}
{{- if $m.existingQueries }}{{- $_ := set $out "queries" (printf "/etc/mainstay/queries/%s" $m.queriesKey) -}}
{{- else if $m.queries }}{{- $_ := set $out "queries" "/etc/mainstay/config/queries.yaml" -}}{{- end -}}
{{- range $name, $key := dict "collect" "collect" "omit" "omit" "databases" "databases" "queries_prefix" "queriesPrefix" "slow_interval" "slowInterval" "query_timeout" "queryTimeout" -}}
{{- with get $m $key }}{{- $_ := set $out $name . -}}{{- end -}}
{{- end -}}
{{- toJson $out -}}
{{- end -}}

{{/* The section audit. JSON. */}}
{{- define "mainstay.audit.config" -}}
{{- $a := .Values.mainstay.audit -}}
{{- toJson (dict "enabled" $a.enabled "probes" $a.probes "database_log" $a.databaseLog "database_log_level" $a.databaseLogLevel "database_log_rate" (int $a.databaseLogRate) "database_log_burst" (int $a.databaseLogBurst)) -}}
{{- end -}}

{{/* More entries of the ConfigMap with the agent's configuration. */}}
{{- define "mainstay.endpoints.files" -}}
{{- with .Values.mainstay.metrics.queries }}
queries.yaml: |
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The files as _secretfiles.tpl lists them. JSON. */}}
{{- define "mainstay.endpoints.secretFiles" -}}
{{- $h := .Values.mainstay.http -}}
{{- $m := .Values.mainstay.metrics -}}
{{- $out := list -}}
{{- if $h.user -}}
{{- $out = append $out (dict "secret" (include "mainstay.http.secretName" .) "key" (ternary "password" $h.existingSecretKey (empty $h.existingSecret)) "path" "/etc/mainstay/http/password") -}}
{{- end -}}
{{- with $m.existingQueries }}{{- $out = append $out (dict "configMap" . "key" $m.queriesKey "path" (printf "/etc/mainstay/queries/%s" $m.queriesKey)) -}}{{- end -}}
{{- toJson $out -}}
{{- end -}}

{{/* Mounts of an agent that does not copy them. */}}
{{- define "mainstay.endpoints.mounts" -}}
{{- if .Values.mainstay.http.user }}
- {name: mainstay-http, mountPath: /etc/mainstay/http, readOnly: true}
{{- end }}
{{- if .Values.mainstay.metrics.existingQueries }}
- {name: mainstay-queries, mountPath: /etc/mainstay/queries, readOnly: true}
{{- end }}
{{- end -}}

{{- define "mainstay.endpoints.volumes" -}}
{{- $m := .Values.mainstay.metrics -}}
{{- if .Values.mainstay.http.user }}
- name: mainstay-http
  secret: {secretName: {{ include "mainstay.http.secretName" . | quote }}, defaultMode: 0440, items: [{key: {{ .Values.mainstay.http.existingSecret | empty | ternary "password" .Values.mainstay.http.existingSecretKey | quote }}, path: password}]}
{{- end }}
{{- if $m.existingQueries }}
- name: mainstay-queries
  configMap: {name: {{ $m.existingQueries | quote }}, defaultMode: 0440, items: [{key: {{ $m.queriesKey | quote }}, path: {{ $m.queriesKey | quote }}}]}
{{- end }}
{{- end -}}

{{/* The description of the Secret of http.user, or none. JSON, a list. */}}
{{- define "mainstay.http.secrets" -}}
{{- $h := .Values.mainstay.http -}}
{{- $secret := dict "name" (include "mainstay.http.secretName" .) "type" "kubernetes.io/basic-auth" "values" (dict "username" $h.user) "random" (dict "key" "password" "length" 32) -}}
{{- toJson (ternary list (list $secret) (or (empty $h.user) (not (empty $h.existingSecret)))) -}}
{{- end -}}

{{/* For charts that do not use mainstay.secrets. */}}
{{- define "mainstay.http.secret" -}}
{{- include "mainstay.secretsByHelm" (dict "root" . "secrets" (include "mainstay.http.secrets" . | fromJsonArray)) -}}
{{- end -}}
