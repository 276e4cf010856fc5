{{- /* The passwords of the superuser, the agents and the standbys. They are generated once, and stay as long as the volumes do. */ -}}
{{- $name := printf "%s-passwords" (include "mainstay.fullname" .) -}}
{{- $new := "" -}}
{{- range list "postgres" "mainstay_agent" "mainstay_repl" }}{{ $new = printf "%s*:*:*:%s:%s\n" $new . (randAlphaNum 32) }}{{ end -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  annotations: {helm.sh/resource-policy: keep}
data:
  pgpass: {{ dig "data" "pgpass" (b64enc $new) (lookup "v1" "Secret" .Release.Namespace $name) }}
