{{- $r := .Values.rabbitmq -}}
{{- $generated := list (dict "name" (include "rabbitmq.agentSecret" .) "key" "password" "length" 32) -}}
{{- if not $r.cookie.existingSecret }}{{- $generated = append $generated (dict "name" (include "rabbitmq.cookieSecret" .) "key" ".erlang.cookie" "length" 64) -}}{{- end -}}
{{- range $generated }}
{{- $have := (lookup "v1" "Secret" $.Release.Namespace .name).data | default dict }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "mainstay.metadata" (dict "root" $ "name" .name "annotations" (merge (dict "helm.sh/resource-policy" "keep") (include "rabbitmq.record" $ | fromJson))) | nindent 2 }}
type: Opaque
data:
  {{ .key }}: {{ index $have .key | default (randAlphaNum .length | b64enc) }}
{{- end }}
{{- if not $r.defaultUser.existingSecret }}
---
{{ include "mainstay.loginSecret" (dict "root" . "secret" (include "rabbitmq.userSecret" .) "user" $r.defaultUser "username" $r.defaultUser.name "scheme" (ternary "amqps" "amqp" $r.tls.disableNonTLSListeners)
  "port" (include "rabbitmq.servicePort" . | int) "path" "%2f" "more" (dict "type" "rabbitmq" "provider" "mainstay")) }}
{{- end }}
{{- with include "mainstay.http.secret" . }}
---
{{ . }}
{{- end }}
