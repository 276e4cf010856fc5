{{- $alerts := .Values.alerts | default dict -}}
{{- if $alerts.enabled }}
{{- $s := printf "namespace=%q, mainstay_io_cluster=%q" .Release.Namespace (include "mainstay.fullname" .) }}
{{- $ask := printf "kubectl exec -n %s %s-0 -c mainstay -- mainstay" .Release.Namespace (include "mainstay.fullname" .) }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "mainstay.metadata" (dict "root" . "name" (include "mainstay.fullname" .) "labels" $alerts.labels) | nindent 2 }}
spec:
  groups:
    - name: {{ include "mainstay.fullname" . }}
      rules:
        - alert: MainstayNoPrimary
          expr: sum(mainstay_lease_held{ {{- $s -}} }) == 0
          for: 1m
          labels: {severity: critical}
          annotations:
            summary: No member accepts writes
            description: "`{{ $ask }} why` says what it waits for."
        {{- if (include "postgresql.backup" . | fromJson).url }}
        - alert: MainstayArchiveBehind
          expr: max(mainstay_archive_lag_seconds{ {{- $s -}} }) > 300 or max(mainstay_archive_failing{ {{- $s -}} }) == 1
          for: 1m
          labels: {severity: critical}
          annotations:
            summary: WAL does not reach the storage
            description: "Writes of this time would be lost with all members, and WAL fills the volumes up to slotWalCap. `{{ $ask }} status` shows the storage's error and the remedy."
        {{- /* The server's own figures: they are right whatever the agent can learn from the storage. A cap of -1 is none. */}}
        - alert: MainstayArchiveNearCap
          expr: max(mainstay_slot_retained_bytes{ {{- $s -}}, slot_name=~"mainstay_archive_.+"}) > min(pg_settings_max_slot_wal_keep_size_bytes{ {{- $s -}} } > 0) / 2
          for: 1m
          labels: {severity: critical}
          annotations:
            summary: WAL that waits for the archive takes more than half of slotWalCap
            description: "At the cap the server deletes it, and that time can never be restored. `{{ $ask }} status` shows the storage's error: repair it, or raise postgresql.slotWalCap."
        - alert: MainstayArchiveGap
          expr: max(mainstay_archive_gap{ {{- $s -}} }) == 1 unless time() - max(mainstay_archive_oldest_restorable_timestamp_seconds{ {{- $s -}} }) > 86400
          labels: {severity: warning}
          annotations:
            summary: Some time of the past can never be restored
            description: "A new archive began by itself. `{{ $ask }} status --check=all` shows from when to when, and why: remove the cause."
        - alert: MainstayBackupMissing
          expr: max(mainstay_backup_overdue{ {{- $s -}} }) == 1 or min_over_time(max(mainstay_backup_failing{ {{- $s -}} })[1h:1m]) == 1
          labels: {severity: warning}
          annotations:
            summary: Base backups fail
            description: "A restore takes ever longer, and nothing old is deleted. `{{ $ask }} status` shows the reason; `{{ $ask }} backup` makes one now."
        - alert: MainstayRestoreNotProven
          expr: max(mainstay_restore_drill_failing{ {{- $s -}} }) == 1 or max(mainstay_restore_drill_overdue{ {{- $s -}} }) == 1
          labels: {severity: critical}
          annotations:
            summary: The last restore drill failed, or the next one is overdue
            description: "Perhaps nothing can be restored. `{{ $ask }} status` shows what was found; `{{ $ask }} backup verify` reads the newest backup."
        {{- $drill := (include "postgresql.backup" $ | fromJson).drill }}
        {{- if $drill.schedule }}
        {{- /* Agents learn of drills from their results, and a pod that never starts leaves none. The hour bridges failovers. */}}
        {{- $seconds := toDate "2006-01-02Z07:00" "1970-01-01Z" | dateModify $drill.every | unixEpoch }}
        - alert: MainstayDrillNeverPassed
          expr: max(max_over_time(mainstay_archive_failing{ {{- $s -}} }[1h])) unless max(mainstay_restore_proven_timestamp_seconds{ {{- $s -}} })
          for: {{ mul 2 $seconds }}s
          labels: {severity: critical}
          annotations:
            summary: No restore drill has ever passed
            description: "`kubectl describe pod -n {{ $.Release.Namespace }} -l app.kubernetes.io/component=drill` shows why its pod does not start or ends early."
        {{- end }}
        - alert: MainstayDumpMissing
          expr: max(mainstay_dump_overdue{ {{- $s -}} }) == 1 or min_over_time(max(mainstay_dump_failing{ {{- $s -}} })[1h:1m]) == 1
          labels: {severity: warning}
          annotations:
            summary: Logical dumps fail
            description: "`{{ $ask }} status` shows the reason; `{{ $ask }} backup dump` on a standby makes one now."
        {{- end }}
{{- end }}
