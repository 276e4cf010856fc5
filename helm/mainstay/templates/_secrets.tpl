{{/*
Secrets with passwords that are generated once: an upgrade finds what is in the cluster. Kept when the release is uninstalled, as the volumes
are. A renderer without a cluster (GitOps) would make new ones each time: give existing ones there.
*/}}

{{/* A client's login. Dict: root, secret (its name), username, scheme and path (of the uri), port, more (optional: further keys), user (optional: its settings). */}}
{{- define "mainstay.loginSecret" -}}
{{- $have := (lookup "v1" "Secret" .root.Release.Namespace .secret).data | default dict -}}
{{- $password := (index $have "password" | default "") | b64dec | default (randAlphaNum 32) -}}
{{- $host := include "mainstay.clientHost" .root -}}
{{- $uri := printf "%s://%s:%s@%s:%d/%s" .scheme .username ($password | splitList "\n" | first | urlquery | replace "+" "%20") $host (int .port) .path -}}
apiVersion: v1
kind: Secret
metadata:
  {{- include "mainstay.metadata" (dict "root" .root "name" .secret "annotations" (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
type: Opaque
data:
  username: {{ b64enc .username }}
  password: {{ b64enc $password }}
  host: {{ b64enc $host }}
  port: {{ .port | toString | b64enc }}
  {{- range $key, $value := .more }}
  {{ $key }}: {{ b64enc $value }}
  {{- end }}
  uri: {{ b64enc $uri }}
  {{- range $key, $text := include "mainstay.secretKeys" (dict "user" .user "known" (merge (dict "username" .username "host" $host "port" (toString .port)) (.more | default dict))) | fromJson }}
  {{ quote $key }}: {{ $text | replace "{uri}" $uri | replace "{password}" ($password | splitList "\n" | first) | b64enc }}
  {{- end }}
{{- end -}}

{{/*
A user's secretKeys, with all filled in but {password} and {uri}. Dict: user (its settings), known (the Secret's other keys, with their values). JSON.
*/}}
{{- define "mainstay.secretKeys" -}}
{{- $out := dict -}}
{{- $names := concat (keys .known) (list "password" "uri") | sortAlpha -}}
{{- range $key, $text := (.user | default dict).secretKeys -}}
{{- if has $key $names }}{{- fail (printf "secretKeys.%s: the Secret has this key anyway: remove it, or choose another" $key) -}}{{- end -}}
{{- range regexFindAll "\\{[a-zA-Z]+\\}" $text -1 -}}
{{- if not (has (trimAll "{}" .) $names) }}{{- fail (printf "secretKeys.%s: %s is no key of the Secret: use {%s}" $key . (join "}, {" $names)) -}}{{- end -}}
{{- end -}}
{{- range $name, $value := $.known }}{{- $text = replace (printf "{%s}" $name) $value $text -}}{{- end -}}
{{- $_ := set $out $key $text -}}
{{- end -}}
{{- toJson $out -}}
{{- end -}}

{{/* Refuses names whose Secrets would be one. Dict: users (name -> settings), where (the value's name, for the message). */}}
{{- define "mainstay.checkUserSecrets" -}}
{{- $secrets := dict -}}
{{- range $name := keys .users | sortAlpha -}}
{{- $user := get $.users $name -}}
{{- if and $user.existingSecret (or $user.secretName $user.secretKeys) }}{{- fail (printf "%s: secretName and secretKeys of %s describe a Secret that the chart makes: remove them or existingSecret" $.where $name) -}}{{- end -}}
{{- $secret := $user.secretName | default (printf "user %s" (include "mainstay.userSecretPart" $name)) -}}
{{- if hasKey $secrets $secret }}{{- fail (printf "%s: %s and %s would have the same Secret; give one an existingSecret or a secretName" $.where (get $secrets $secret) $name) -}}{{- end -}}
{{- if not (get $.users $name).existingSecret }}{{- $_ := set $secrets $secret $name -}}{{- end -}}
{{- end -}}
{{- end -}}

{{/* The part of a Secret's name that is the user's. */}}
{{- define "mainstay.userSecretPart" -}}{{ . | lower | replace "_" "-" | replace "." "-" }}{{- end -}}

{{/* Name of the Secret with a user's password. Dict: root, name, user. */}}
{{- define "mainstay.userSecret" -}}
{{ .user.existingSecret | default .user.secretName | default (printf "%s-user-%s" (include "mainstay.fullname" .root) (include "mainstay.userSecretPart" .name)) }}
{{- end -}}

{{/* The volume with the passwords of all users that have one. Dict: root, users (name -> settings). */}}
{{- define "mainstay.usersVolume" -}}
- name: users
  projected:
    defaultMode: 0440
    sources:
      {{- range $name := keys .users | sortAlpha }}
      {{- $user := get $.users $name }}
      - secret: {name: {{ include "mainstay.userSecret" (dict "root" $.root "name" $name "user" $user) | quote }}, items: [{key: {{ $user.existingSecretKey | default "password" | quote }}, path: {{ $name | quote }}}]}
      {{- end }}
{{- end -}}
