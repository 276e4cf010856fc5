{{/*
The outside server that the cluster may follow. The values only name it: the agents' record says who writes.
*/}}

{{/* The value source, checked; {} without an address. JSON. */}}
{{- define "postgresql.source" -}}
{{- $s := merge (deepCopy (.Values.source | default dict)) (dict "tls" "verify-full") -}}
{{- if not $s.address -}}
{{- /* An upgrade drops the source by its address alone: `--reuse-values` ignores source=null. */ -}}
{{- if and .Release.IsInstall (or $s.caSecret (ne $s.tls "verify-full")) -}}
{{- fail "source.caSecret and source.tls need source.address, without which a new cluster begins empty: set that, or remove them" -}}
{{- end -}}
{{- $s = dict -}}
{{- else -}}
{{- $_ := set $s "ports" (include "mainstay.source.ports" (dict "root" . "source" $s "port" 5432) | fromJsonArray) -}}
{{- include "postgresql.source.refuseNewPasswords" . -}}
{{- end -}}
{{- toJson $s -}}
{{- end -}}

{{/* Roles come from the source with their passwords. The values must say where those are, and then still do when source is removed. */}}
{{- define "postgresql.source.refuseNewPasswords" -}}
{{- $generated := dict -}}
{{- $users := include "postgresql.users" . | fromJson -}}
{{- range $name, $user := $users -}}
{{- if and (include "postgresql.hasPassword" $user) (not $user.existingSecret) }}{{- $_ := set $generated $name $user -}}{{- end -}}
{{- end -}}
{{- with keys $generated | sortAlpha -}}
{{- $name := first . -}}
{{- fail (printf "with source.address the chart generates no passwords, because they would replace those that came from the source. Settle that for %s: set postgresql.users.%s.existingSecret to a Secret with the role's present password (%s, if this release has made that already), or postgresql.users.%s.password=false to leave the password alone"
  (join ", " .) $name (include "mainstay.userSecret" (dict "root" $ "name" $name "user" (get $users $name))) $name) -}}
{{- end -}}
{{- end -}}

{{/* The section source of the agent's configuration, if it is used. JSON. */}}
{{- define "postgresql.source.config" -}}
{{- $out := dict -}}
{{- with include "postgresql.source" . | fromJson -}}
{{- $out = dict "source" (merge (pick . "address" "tls") (ternary dict (dict "ca" "/etc/mainstay/source/ca.crt") (empty .caSecret))) -}}
{{- end -}}
{{- toJson $out -}}
{{- end -}}

{{- define "postgresql.source.service" -}}
{{- include "mainstay.source.service" (dict "root" . "port" 5432 "used" (.Values.source | default dict).address) -}}
{{- end -}}

{{- define "postgresql.source.network" -}}
{{- include "mainstay.source.network" (dict "root" . "service" (include "postgresql.source.service" . | fromJson) "served" (list 5432) "ports" (include "postgresql.source" . | fromJson).ports) -}}
{{- end -}}

{{/* For NOTES.txt. */}}
{{- define "postgresql.sourceNote" -}}
{{- $run := printf "kubectl -n %s exec %s-0 -c mainstay -- mainstay" .Release.Namespace (include "mainstay.fullname" .) -}}
{{- $p := .Values.postgresql -}}
{{- with include "postgresql.source" . | fromJson }}

A new cluster copies {{ .address }}, follows it and accepts no writes; one that exists keeps its role.
While it follows, the primary's Service is empty.
Unless the source is a Mainstay cluster with the same passwords, run there what this prints. No pod of a new cluster is ready before that:
  {{ $run }} source prepare
Check the source:
  {{ $run }} source check
Accept writes here, once the source is stopped or demoted:
  {{ $run }} promote
Hand the writes over to the source:
  {{ $run }} demote
{{- if and $.Release.IsInstall (include "postgresql.initVolumes" $ | fromYamlArray) }}

NOTE: a cluster that copies its source runs no init scripts.
{{- end }}
{{- if include "mainstay.backup.hasDrill" $ }}

NOTE: a cluster makes no backups while it follows, so its drills fail until it has been promoted. Leave backup.drill.schedule empty until then.
{{- end }}
{{- end }}
{{- if (.Values.service.source | default dict).enabled }}
{{- if not (include "postgresql.serverTlsSecret" .) }}

NOTE: the server has no certificate, so another site can follow it only with source.tls=disable. To get one, set postgresql.serverTls.generate=true.
{{- end }}
{{- if and (include "mainstay.policy.mode" (dict "root" . "name" (include "mainstay.fullname" .))) (include "mainstay.policy.clients" . | fromJsonArray) (not .Values.networkPolicy.source) }}

NOTE: the NetworkPolicy admits only clients. Unless the other site is among them, name it in networkPolicy.source.
{{- end }}
{{- end }}
{{- end -}}
