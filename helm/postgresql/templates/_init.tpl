{{/*
Scripts for a new cluster. They are volumes of the database's container, in which the shim runs them; the agent never reads them.
*/}}

{{/* Their volumes, in the order in which they run. A list. */}}
{{- define "postgresql.initVolumes" -}}
{{- $p := .Values.postgresql -}}
{{- $out := list -}}
{{- range $name, $_ := $p.initScripts -}}
{{- if not (regexMatch "^[A-Za-z0-9_-][A-Za-z0-9._-]*\\.(sql|sh)$" $name) -}}
{{- fail (printf "postgresql.initScripts: %q is not a script's name: use letters, digits, _, - and ., and end it with .sql or .sh" $name) -}}
{{- end -}}
{{- end -}}
{{- if $p.initScripts }}{{- $out = append $out (dict "name" "init-values" "configMap" (dict "name" (printf "%s-init" (include "mainstay.fullname" .)) "defaultMode" 0440)) -}}{{- end -}}
{{- with $p.initScriptsConfigMap }}{{- $out = append $out (dict "name" "init-config" "configMap" (dict "name" . "defaultMode" 0440)) -}}{{- end -}}
{{- with $p.initScriptsSecret }}{{- $out = append $out (dict "name" "init-secret" "secret" (dict "secretName" . "defaultMode" 0440)) -}}{{- end -}}
{{- toYaml $out -}}
{{- end -}}

{{/* The shim's option; nothing where its default holds, because an older shim does not know it. */}}
{{- define "postgresql.initOption" -}}
{{- $image := list "/docker-entrypoint-initdb.d" -}}
{{- $dirs := ternary list $image (eq (toString .Values.postgresql.initScriptsOfImage) "false") -}}
{{- range include "postgresql.initVolumes" . | fromYamlArray }}{{- $dirs = append $dirs (printf "/etc/mainstay/%s" .name) -}}{{- end -}}
{{- if not (deepEqual $dirs $image) }}--init-dirs={{ join ":" $dirs }}{{ end -}}
{{- end -}}

{{/* For NOTES.txt. */}}
{{- define "postgresql.entrypointNote" -}}
{{- range .Values.postgresql.env }}
{{- if has .name (list "POSTGRES_USER" "POSTGRES_PASSWORD" "POSTGRES_DB") }}

NOTE: {{ .name }} creates nothing, because the image's entry point is not run. Use postgresql.users and postgresql.databases.
{{- end }}
{{- end }}
{{- end -}}
