{{- /* `default`, else the first user: `helm test` writes as it and reads it from a replica, when its rules are the chart's own. JSON. */ -}}
{{- define "redis.tested" -}}
{{- $users := include "redis.users" . | fromJson -}}
{{- $name := hasKey $users "default" | ternary "default" (keys $users | sortAlpha | first | default "") -}}
{{- toJson (dict "name" $name "user" (get $users $name | default dict)) -}}
{{- end -}}
{{- define "redis.testScript" -}}
{{- $tested := include "redis.tested" . | fromJson -}}
{{- $anyPort := ternary .Values.service.any.port .Values.service.primary.port .Values.service.any.enabled -}}
PATH={{ .Values.image.binDir }}:$PATH
{{ include "mainstay.test.again" . }}
{{- if and $tested.name (ne (toString $tested.user.password) "false") }}
REDISCLI_AUTH=$(sed -n 1p /etc/mainstay/user/password)
VALKEYCLI_AUTH=$REDISCLI_AUTH
export REDISCLI_AUTH VALKEYCLI_AUTH
{{- end }}
ask() { timeout 3 {{ include "redis.engine" . }}-cli -h "$1" -p "$2" {{ with $tested.name }}--user {{ . }} {{ end }}"$3" "$4" ${5:+"$5"} 2>&1; }
primary() { ask "$PRIMARY" {{ int .Values.service.primary.port }} "$@"; }
any() { ask "$ANY" {{ int $anyPort }} "$@"; }
{{- if and $tested.name (not $tested.user.rules) }}
key=mainstay:helm-test:$(date +%s)-$$
echo "writing through $PRIMARY"
wrote() { [ "$(primary SET "$key" seen)" = OK ]; }
again wrote
echo "reading through $ANY"
seen() { [ "$(any GET "$key")" = seen ]; }
again seen
primary DEL "$key" >/dev/null
echo "written and read"
{{- else }}
# No user whose rules are known here: that the servers answer has to do.
answers() { case "$("$1" ECHO here)" in here | NOAUTH* | NOPERM* | WRONGPASS*) ;; *) return 1 ;; esac; }
again answers primary
again answers any
{{- end }}
{{- end -}}
{{- $any := include "mainstay.serviceName" (dict "root" . "key" (ternary "any" "primary" .Values.service.any.enabled)) -}}
{{- $tested := include "redis.tested" . | fromJson -}}
{{- $secret := dict -}}
{{- if and $tested.name (ne (toString $tested.user.password) "false") -}}
{{- $secret = dict "secret" (include "mainstay.userSecret" (dict "root" . "name" $tested.name "user" $tested.user)) "key" ($tested.user.existingSecretKey | default "password") -}}
{{- end -}}
{{- include "mainstay.test" (dict "root" . "image" (include "redis.image" .) "pullPolicy" .Values.image.pullPolicy "script" (include "redis.testScript" .)
  "secret" $secret "env" (list
    (dict "name" "PRIMARY" "value" (include "mainstay.clientHost" .))
    (dict "name" "ANY" "value" (printf "%s.%s.svc" $any .Release.Namespace)))) }}
