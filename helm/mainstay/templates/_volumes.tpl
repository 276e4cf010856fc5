{{/* A quantity in bytes. */}}
{{- define "mainstay.bytes" -}}
{{- $text := include "mainstay.plain" . -}}
{{- $unit := regexFind "[a-zA-Z]*$" $text -}}
{{- $units := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 -}}
{{- mulf (trimSuffix $unit $text) (get $units $unit) | ceil | int64 -}}
{{- end -}}

{{/* Kubernetes would refuse the StatefulSet without a remedy, after Helm has applied the upgrade's other changes. */}}
{{- define "mainstay.refuseResize" -}}
{{- $full := include "mainstay.fullname" . -}}
{{- $p := .Values.persistence | default dict -}}
{{- range dig "spec" "volumeClaimTemplates" list (lookup "apps/v1" "StatefulSet" .Release.Namespace $full | default dict) -}}
{{- $installed := .spec.resources.requests.storage -}}
{{- if and (eq .metadata.name "data") $p.size (ne (include "mainstay.bytes" $installed) (include "mainstay.bytes" $p.size)) -}}
{{- fail (printf "persistence.size is %s, but the StatefulSet %s has %s, which Kubernetes cannot change. For larger volumes, raise the request of each claim data-%s-N, run `kubectl -n %s delete statefulset %s --cascade=orphan` (the pods keep running), and upgrade again" (include "mainstay.plain" $p.size) $full $installed $full $.Release.Namespace $full) -}}
{{- end -}}
{{- end -}}
{{- end -}}
