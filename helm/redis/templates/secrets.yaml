{{- $r := .Values.redis -}}
{{- if not $r.existingSecret }}
{{- $name := include "redis.replicationSecret" . }}
{{- $have := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "mainstay.metadata" (dict "root" . "name" $name "annotations" (merge (dict "helm.sh/resource-policy" "keep") (include "redis.record" . | fromJson))) | nindent 2 }}
type: Opaque
data:
  password: {{ index $have "password" | default (randAlphaNum 48 | b64enc) }}
{{- end }}
{{- range $name, $user := include "redis.withPassword" (include "redis.users" . | fromJson) | fromJson }}
{{- if not $user.existingSecret }}
---
{{ include "mainstay.loginSecret" (dict "root" $ "secret" (include "mainstay.userSecret" (dict "root" $ "name" $name "user" $user)) "user" $user "username" $name "scheme" "redis"
  "port" $.Values.service.primary.port "path" "0") }}
{{- end }}
{{- end }}
{{- with include "mainstay.http.secret" . }}
---
{{ . }}
{{- end }}
