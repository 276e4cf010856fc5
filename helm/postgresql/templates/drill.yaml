{{- $b := include "postgresql.backup" . | fromJson -}}
{{- $d := $b.drill -}}
{{- if and $b.url $d.schedule }}
{{- $keys := $d.existingSecret | default $b.existingSecret -}}
{{- $dataMount := include "postgresql.dataMount" . -}}
{{- $dataDir := include "postgresql.dataDir" . -}}
{{- $run := dict "name" "mainstay-run" "mountPath" "/run/mainstay" -}}
{{- $data := dict "name" "data" "mountPath" $dataMount }}
# Restores the newest backup to a random second and checks it. As in a member's pod, the database's container sees no
# credential of the storage; and nothing here has any of the Kubernetes API.
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "mainstay.metadata" (dict "root" . "name" (printf "%s-drill" (include "mainstay.fullname" .))) | nindent 2 }}
spec:
  schedule: {{ $d.schedule | quote }}
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 2
  jobTemplate:
    metadata:
      labels:
        {{- toYaml (set (include "mainstay.labels" . | fromYaml) "app.kubernetes.io/component" "drill") | nindent 8 }}
    spec:
      backoffLimit: 1
      activeDeadlineSeconds: {{ int $d.timeout }}
      template:
        metadata:
          {{- include "mainstay.jobPod.metadata" (dict "root" . "component" "drill" "annotations" (include "postgresql.skipContainers" . | fromJson)) | nindent 10 }}
        spec:
          {{- include "mainstay.jobPod.spec" . | nindent 10 }}
          # The storage's login without keys may trust this account.
          serviceAccountName: {{ include "mainstay.serviceAccountName" . | quote }}
          initContainers:
            {{- with include "mainstay.shim.initContainer" . }}
            {{- . | nindent 12 }}
            {{- end }}
            {{- if include "postgresql.mayBeNameless" . }}
            # The recovery runs in single-user mode, which needs a name for the user.
            - name: prepare
              image: {{ include "postgresql.image" . }}
              imagePullPolicy: {{ .Values.image.pullPolicy }}
              command: [/bin/sh, -ec, {{ include "postgresql.writePasswd" . | quote }}]
              resources:
                {{- toYaml .Values.mainstay.shim.resources | nindent 16 }}
              securityContext:
                {{- include "mainstay.containerSecurityContext" . | nindent 16 }}
              terminationMessagePolicy: FallbackToLogsOnError
              volumeMounts:
                - {name: passwords, mountPath: /etc/mainstay/passwords}
            {{- end }}
            - name: postgres
              image: {{ include "postgresql.image" . }}
              imagePullPolicy: {{ .Values.image.pullPolicy }}
              restartPolicy: Always
              command:
                - /mainstay/bin/mainstay-shim
                - --mode=container
                - --socket={{ include "mainstay.shim.socket" . }}
                - --bin-dir={{ include "postgresql.binDir" . }}
                - --data-dir={{ $dataDir }}
                {{- with .Values.uid }}
                - --allow-uid={{ int64 . }}
                {{- end }}
                - --stop-timeout=10
              resources:
                {{- toYaml $d.resources | nindent 16 }}
              securityContext:
                {{- include "mainstay.containerSecurityContext" . | nindent 16 }}
              terminationMessagePolicy: FallbackToLogsOnError
              volumeMounts:
                {{- include "mainstay.shim.volumeMounts" . | nindent 16 }}
                - {{ toJson $data }}
                - {name: shm, mountPath: /dev/shm}
                - {name: tmp, mountPath: /tmp}
                {{- if include "postgresql.mayBeNameless" . }}
                - {name: passwords, mountPath: /etc/passwd, subPath: passwd, readOnly: true}
                {{- end }}
          containers:
            - name: drill
              image: {{ include "mainstay.agentImage" . }}
              imagePullPolicy: {{ include "mainstay.agentPullPolicy" . }}
              command:
                - mainstay
                - backup
                - drill
                - --url={{ $b.url }}
                - --cluster={{ include "mainstay.fullname" . }}
                - --shim={{ include "mainstay.shim.socket" . }}
                - --data-dir={{ $dataDir }}
                - --superuser={{ .Values.postgresql.superuser }}
                - --every={{ $d.every }}
                {{- if $keys }}
                - --credentials=/etc/mainstay/backup
                {{- if $b.caKey }}
                - --ca=/etc/mainstay/backup/{{ $b.caKey }}
                {{- end }}
                {{- end }}
                {{- if $d.identitySecret }}
                - --identity=/etc/mainstay/restore/identity
                {{- end }}
                {{- range $d.checks }}
                - {{ printf "--check=%s" . | quote }}
                {{- end }}
                {{- if $d.dump }}
                - --dump
                - --keep={{ int $b.dumps.keep }}
                {{- range $b.recipients }}
                - --recipient={{ . }}
                {{- end }}
                {{- end }}
              # They differ in a restored copy of the namespace, whose drill must not write into the original's backups.
              env:
                - {name: DRILL_RELEASE_NAMESPACE, value: {{ .Release.Namespace | quote }}}
                - {name: DRILL_POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
              resources:
                {{- toYaml .Values.mainstay.resources | nindent 16 }}
              securityContext:
                {{- include "mainstay.containerSecurityContext" . | nindent 16 }}
              terminationMessagePolicy: FallbackToLogsOnError
              volumeMounts:
                - {{ toJson $run }}
                - {{ toJson $data }}
                {{- if $keys }}
                - {name: backup, mountPath: /etc/mainstay/backup, readOnly: true}
                {{- end }}
                {{- if $b.existingClaim }}
                - {name: backup-storage, mountPath: /backups}
                {{- end }}
                {{- if $b.tokenAudience }}
                - {name: identity, mountPath: /etc/mainstay/identity, readOnly: true}
                {{- end }}
                {{- if $d.identitySecret }}
                - {name: restore, mountPath: /etc/mainstay/restore, readOnly: true}
                {{- end }}
          volumes:
            {{- include "mainstay.shim.volumes" . | nindent 12 }}
            - name: mainstay-run
              emptyDir: {medium: Memory, sizeLimit: 1Mi}
            # Made for this run, and deleted with the pod.
            - name: data
              ephemeral:
                volumeClaimTemplate:
                  spec:
                    accessModes: [ReadWriteOnce]
                    {{- with include "mainstay.storageClass" . }}
                    storageClassName: {{ ternary "" . (eq . "-") | quote }}
                    {{- end }}
                    resources: {requests: {storage: {{ $d.size | default .Values.persistence.size | quote }}}}
            {{- with $keys }}
            - name: backup
              secret: {secretName: {{ . | quote }}, defaultMode: 0440}
            {{- end }}
            {{- with $b.existingClaim }}
            - name: backup-storage
              persistentVolumeClaim: {claimName: {{ . | quote }}}
            {{- end }}
            {{- with $b.tokenAudience }}
            - name: identity
              projected:
                defaultMode: 0440
                sources:
                  - serviceAccountToken: {audience: {{ . | quote }}, expirationSeconds: 3600, path: token}
            {{- end }}
            {{- with $d.identitySecret }}
            - name: restore
              secret: {secretName: {{ . | quote }}, defaultMode: 0440}
            {{- end }}
            {{- if include "postgresql.mayBeNameless" . }}
            - name: passwords
              emptyDir: {medium: Memory, sizeLimit: 1Mi}
            {{- end }}
            - name: shm
              emptyDir: {medium: Memory{{ with .Values.shmSize }}, sizeLimit: {{ . }}{{ end }}}
            - name: tmp
              emptyDir: { {{- with .Values.tmpSize }}sizeLimit: {{ . }}{{ end -}} }
{{- end }}
