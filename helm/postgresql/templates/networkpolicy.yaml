{{- $backup := include "postgresql.backup" . | fromJson -}}
{{- /* A policy knows no host names, so only the ports are narrowed. Logins without keys ask a service of the node by plain HTTP. */ -}}
{{- $storage := list -}}
{{- if and $backup.url (not $backup.existingClaim) -}}
{{- $endpoint := regexFind "endpoint=[^&]+" $backup.url | replace "%3A" ":" | replace "%2F" "/" -}}
{{- $port := regexFind ":[0-9]+(/|$)" $endpoint | regexFind "[0-9]+" | default (ternary "80" "443" (contains "=http://" $endpoint)) -}}
{{- $ports := ternary (list $port "443" "80" | uniq) (list $port) (contains "login=" $backup.url) -}}
{{- $storage = list (dict "ports" (include "mainstay.policy.ports" $ports | fromJsonArray)) -}}
{{- end -}}
{{- include "mainstay.networkPolicy" (dict "root" . "port" 5432 "storage" $storage "drill" (and $backup.url $backup.drill.schedule)) }}
