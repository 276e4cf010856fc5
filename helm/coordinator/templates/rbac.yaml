{{- $full := include "coordinator.fullname" . -}}
{{- $account := include "coordinator.serviceAccountName" . -}}
{{- $clusters := (include "coordinator.clusters" . | fromJson).items -}}
{{- /* It creates by server-side apply. An older image uses a POST, which RBAC cannot limit to a name. */ -}}
{{- $older := not (include "coordinator.usesSecretsJob" .) -}}
{{- if .Values.serviceAccount.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "coordinator.metadata" (dict "root" . "name" $account "annotations" .Values.serviceAccount.annotations) | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
{{- if .Values.rbac.create }}
---
# The lock of its replicas.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "coordinator.metadata" (dict "root" . "name" $full) | nindent 2 }}
rules:
  {{- if $older }}
  - {apiGroups: [""], resources: [configmaps], verbs: [create]}
  {{- end }}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ $full }}-lock], verbs: [get, create, patch, update, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "coordinator.metadata" (dict "root" . "name" $full) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $full | quote }}}
subjects:
  - {kind: ServiceAccount, name: {{ $account | quote }}, namespace: {{ .Release.Namespace | quote }}}
{{- range $namespace := (include "coordinator.namespaces" . | fromJson).items }}
---
# Agents are found by their pods; plans and shared settings are kept beside each cluster's lock, which it cannot touch.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "coordinator.metadata" (dict "root" $ "name" (printf "%s-clusters" $full) "namespace" $namespace) | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [list, watch]}
  {{- if $older }}
  - {apiGroups: [""], resources: [configmaps], verbs: [create]}
  {{- end }}
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames:
      {{- range $clusters }}
      {{- if eq .namespace $namespace }}
      - {{ .name }}-mainstay-plan
      - {{ .name }}-mainstay-settings
      {{- end }}
      {{- end }}
    verbs: [get, create, patch, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "coordinator.metadata" (dict "root" $ "name" (printf "%s-clusters" $full) "namespace" $namespace) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $full }}-clusters}
subjects:
  - {kind: ServiceAccount, name: {{ $account | quote }}, namespace: {{ $.Release.Namespace | quote }}}
{{- end }}
{{- end }}
