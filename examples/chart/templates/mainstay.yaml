{{- /* What the agents need: their configuration and their rights. `mainstay config docs` lists the settings. */ -}}
{{- $postgresql := dict
  "data_dir" "/data/pgdata"
  "bin_dir" .Values.binDir
  "socket_dir" "/var/run/postgresql"
  "listen_addresses" "*"
  "password_file" "/etc/mainstay/passwords/pgpass"
-}}
{{ include "mainstay.configMap" (dict "root" . "engine" "postgresql" "config" (dict "postgresql" $postgresql)) }}
{{ include "mainstay.rbac" (dict "root" .) }}
