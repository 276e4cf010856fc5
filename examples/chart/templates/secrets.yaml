{{- /* The passwords of the superuser, the agents and the standbys. The library adds the agents' certificate, and the Job that generates them all once. */ -}}
{{- $passwords := dict "name" (printf "%s-passwords" (include "mainstay.fullname" .)) "pgpass" (list "postgres" "mainstay_agent" "mainstay_repl") -}}
{{ include "mainstay.secrets" (dict "root" . "secrets" (list $passwords)) }}
