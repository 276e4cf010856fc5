{{- $p := .Values.postgresql -}}
{{- $keep := merge (dict "helm.sh/resource-policy" "keep") (include "postgresql.record" . | fromJson) -}}
{{/* Generated once: an upgrade finds what is in the cluster. Kept when the release is uninstalled, as the volumes are: they hold roles
with these passwords. */}}
{{- if not $p.existingSecret }}
{{- $name := include "postgresql.passwordSecret" . }}
{{- $have := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
{{- $text := (index $have "pgpass" | default "") | b64dec }}
{{- range $role := list $p.superuser $p.agentRole $p.replicationRole }}
{{- if not (contains (printf "*:*:*:%s:" $role) $text) }}
{{- $text = printf "%s*:*:*:%s:%s\n" $text $role (randAlphaNum 32) }}
{{- end }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "mainstay.metadata" (dict "root" . "name" $name "annotations" $keep) | nindent 2 }}
type: Opaque
data:
  pgpass: {{ b64enc $text }}
{{- end }}
{{- range $name, $user := include "postgresql.users" . | fromJson }}
{{- if and (include "postgresql.hasPassword" $user) (not $user.existingSecret) }}
---
{{ include "mainstay.loginSecret" (dict "root" $ "secret" (include "mainstay.userSecret" (dict "root" $ "name" $name "user" $user)) "user" $user "username" $name "scheme" "postgresql"
  "port" $.Values.service.primary.port "path" (include "postgresql.databaseOf" (dict "root" $ "name" $name)) "more" (dict "dbname" (include "postgresql.databaseOf" (dict "root" $ "name" $name)))) }}
{{- end }}
{{- end }}
{{- with include "mainstay.http.secret" . }}
---
{{ . }}
{{- end }}
