{{- $port := include "rabbitmq.port" . | int -}}
{{- $clients := list -}}
{{- range include "rabbitmq.clientPorts" . | fromJsonArray }}{{- if ne (int .port) $port }}{{- $clients = append $clients .port -}}{{- end -}}{{- end -}}
{{- include "mainstay.networkPolicy" (merge (dict "root" . "port" $port "more" $clients "members" (list 4369 25672)) (include "mainstay.backup.network" . | fromJson)) }}
