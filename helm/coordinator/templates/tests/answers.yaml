{{- $full := include "coordinator.fullname" . -}}
{{- $people := keys .Values.tls.people | sortAlpha -}}
{{- if and $people (not .Values.tls.existingSecret) }}
# Asks as a person does: by the Service, with a person's certificate.
apiVersion: v1
kind: Pod
metadata:
  name: {{ $full }}-test
  namespace: {{ .Release.Namespace | quote }}
  labels:
    app.kubernetes.io/name: coordinator
    app.kubernetes.io/instance: {{ .Release.Name | quote }}
    app.kubernetes.io/component: test
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  activeDeadlineSeconds: {{ add .Values.test.timeout 60 }}
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  securityContext:
    {{- include "coordinator.podSecurityContext" . | nindent 4 }}
  containers:
    - name: test
      image: {{ (include "coordinator.image" . | fromJson).reference }}
      imagePullPolicy: {{ (include "coordinator.image" . | fromJson).pullPolicy }}
      command:
        - mainstay
        - clusters
        - --coordinator={{ $full }}.{{ .Release.Namespace }}.svc:{{ int .Values.service.port }}
        - --tls-ca=/etc/mainstay/tls/ca.crt
        - --tls-cert=/etc/mainstay/tls/tls.crt
        - --tls-key=/etc/mainstay/tls/tls.key
        - --timeout={{ int .Values.test.timeout }}s
      resources:
        requests: {cpu: 10m, memory: 32Mi}
        limits: {memory: 96Mi}
      securityContext:
        {{- include "coordinator.containerSecurityContext" . | nindent 8 }}
      terminationMessagePolicy: FallbackToLogsOnError
      volumeMounts:
        - {name: tls, mountPath: /etc/mainstay/tls, readOnly: true}
  volumes:
    - name: tls
      secret: {secretName: {{ $full }}-{{ first $people }}, defaultMode: 0440}
{{- end }}
