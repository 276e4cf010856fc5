# Alerts for all clusters in the job mainstay-postgresql (docs/ALERTS.md). Written by test/helm/test_alerts.py --write from the chart.
groups:
- name: mainstay-postgresql
  rules:
  - expr: group by (namespace, mainstay_io_cluster) (up{job="mainstay-postgresql"})
    labels:
      rules: postgresql/job="mainstay-postgresql"
    record: mainstay:watched
  - alert: MainstayNoPrimary
    annotations:
      description: |-
        {{ if printf `mainstay_up{namespace=%q, mainstay_io_cluster=%q}` $labels.namespace $labels.mainstay_io_cluster | query }}Clients cannot write.{{ else }}Prometheus gets no answer from any agent: they are all gone, or it cannot scrape them.{{ end }}{{ range printf `topk(12, mainstay_problem{namespace=%q, mainstay_io_cluster=%q, topic=~"writes|member|database|lock|disk|failover"})` $labels.namespace $labels.mainstay_io_cluster | query | sortByLabel "member" }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay why`.
      runbook: Mainstay's manual, page Runbooks, section MainstayNoPrimary
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} {{ if printf `mainstay_up{namespace=%q, mainstay_io_cluster=%q}` $labels.namespace $labels.mainstay_io_cluster | query }}accepts no writes{{ else }}does not answer{{ end }}'
    expr: |-
      group by (namespace, mainstay_io_cluster) (
      mainstay:watched{rules="postgresql/job=\"mainstay-postgresql\""}
      unless on (namespace, mainstay_io_cluster) (mainstay_lease_held{job="mainstay-postgresql"} == 1 unless on (namespace, mainstay_io_cluster, instance) mainstay_writable{job="mainstay-postgresql"} == 0)
      unless on (namespace, mainstay_io_cluster) (mainstay_source_following{job="mainstay-postgresql"} == 1 and on (namespace, mainstay_io_cluster, instance) mainstay_role{job="mainstay-postgresql", role="standby_leader"} == 1
        and on (namespace, mainstay_io_cluster, instance) mainstay_lease_held{job="mainstay-postgresql"} == 1 and on (namespace, mainstay_io_cluster, instance) mainstay_up{job="mainstay-postgresql"} == 1
        unless on (namespace, mainstay_io_cluster, instance) mainstay_problem{job="mainstay-postgresql", topic="writes"})
      unless on (namespace, mainstay_io_cluster) (mainstay_healthy{job="mainstay-postgresql"} == 1 unless on (namespace, mainstay_io_cluster) (mainstay_role{job="mainstay-postgresql", role=~"primary|standby_leader"} == 1 or mainstay_problem{job="mainstay-postgresql", topic="writes"}))
      and on (namespace, mainstay_io_cluster) (max_over_time(mainstay_writable{job="mainstay-postgresql"}[1h]) == 1 or mainstay_lease_epoch{job="mainstay-postgresql"} > 1 or max_over_time(mainstay:watched{rules="postgresql/job=\"mainstay-postgresql\""}[1h] offset 15m))
      unless on (namespace, mainstay_io_cluster) max_over_time(mainstay_problem{job="mainstay-postgresql", id="import.copying"}[1m]))
    for: 1m
    labels:
      severity: critical
      topic: writes
  - alert: MainstayWritesLost
    annotations:
      description: |-
        Tell the applications' owners which time is in question.{{ range printf `sort(topk(6, max_over_time(mainstay_event_timestamp_seconds{namespace=%q, mainstay_io_cluster=%q, row=~"data.loss|replica.begin-anew", text!~".*released by.*"}[1h]) > time() - 3600))` $labels.namespace $labels.mainstay_io_cluster | query }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay status`.
      runbook: Mainstay's manual, page Runbooks, section MainstayWritesLost
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} may have lost acknowledged writes'
    expr: time() - max by (namespace, mainstay_io_cluster) (max_over_time(mainstay_event_timestamp_seconds{job="mainstay-postgresql", row="data.loss"}[1h])) < 3600
    labels:
      severity: critical
  - alert: MainstayDiskFilling
    annotations:
      description: |-
        Only {{ printf "%.1f" $value }} % of a volume of {{ or $labels.pod $labels.instance }} can still be used. When it is full, writes fail. Enlarge it, or free space.{{ range printf `topk(12, mainstay_problem{namespace=%q, mainstay_io_cluster=%q, topic=~"disk"})` $labels.namespace $labels.mainstay_io_cluster | query | sortByLabel "member" }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay status --check=all`.
      runbook: Mainstay's manual, page Runbooks, section MainstayDiskFilling
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} is running out of disk space on {{ or $labels.pod $labels.instance }}'
    expr: min by (namespace, mainstay_io_cluster, pod, instance) (100 * mainstay_disk_available_bytes{job="mainstay-postgresql"} / mainstay_disk_size_bytes{job="mainstay-postgresql"}) < 10
    for: 5m
    labels:
      severity: critical
      topic: disk
  - alert: MainstayMemberUnhealthy
    annotations:
      description: |-
        The member {{ $labels.member }} is down, does not follow the others, or is far behind them. {{- if not (printf `mainstay_healthy{namespace=%q, mainstay_io_cluster=%q, member=%q} or mainstay_up{namespace=%q, mainstay_io_cluster=%q, pod=%q}` $labels.namespace $labels.mainstay_io_cluster $labels.member $labels.namespace $labels.mainstay_io_cluster $labels.member | query) }} Prometheus gets no answer from its agent.{{ end }} {{- if gt $value 1.0 }} It is {{ humanize1024 $value }}B behind the primary.{{ end }}{{ range printf `topk(12, mainstay_problem{namespace=%q, mainstay_io_cluster=%q, topic=~"member"})` $labels.namespace $labels.mainstay_io_cluster | query | sortByLabel "member" }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay status --check=all`.
      runbook: Mainstay's manual, page Runbooks, section MainstayMemberUnhealthy
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} has to do without {{ $labels.member }}'
    expr: |-
      group by (namespace, mainstay_io_cluster, member) (mainstay_member_expected{job="mainstay-postgresql"} or label_replace(up{job="mainstay-postgresql", pod!=""}, "member", "$1", "pod", "(.+)")) unless group by (namespace, mainstay_io_cluster, member) (mainstay_healthy{job="mainstay-postgresql"} == 1 or label_replace(mainstay_up{job="mainstay-postgresql"} == 1 unless on (namespace, mainstay_io_cluster, instance) mainstay_healthy{job="mainstay-postgresql"}, "member", "$1", "pod", "(.+)")) unless on (namespace, mainstay_io_cluster, member) (mainstay_healthy{job="mainstay-postgresql"} and on (namespace, mainstay_io_cluster) max_over_time(mainstay_problem{job="mainstay-postgresql", id="import.copying"}[1m]))
      or max by (namespace, mainstay_io_cluster, member) (mainstay_member_lag_bytes{job="mainstay-postgresql"} > 268435456 and on (namespace, mainstay_io_cluster, instance) mainstay_lease_held{job="mainstay-postgresql"} == 1
        or mainstay_replay_backlog_bytes{job="mainstay-postgresql"} > 268435456
        or (mainstay_source_lag_bytes{job="mainstay-postgresql"} > 268435456 and on (namespace, mainstay_io_cluster, instance) mainstay_role{job="mainstay-postgresql", role="standby_leader"} == 1)
          + on (namespace, mainstay_io_cluster, instance) group_left (member) 0 * mainstay_healthy{job="mainstay-postgresql"})
    for: 15m
    labels:
      severity: warning
      topic: member
  - alert: MainstayNoRedundancy
    annotations:
      description: |-
        The next failure of the primary would stop writes until somebody acts.{{ range printf `topk(12, mainstay_problem{namespace=%q, mainstay_io_cluster=%q, topic=~"failover|member"})` $labels.namespace $labels.mainstay_io_cluster | query | sortByLabel "member" }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay status --check=all`.
      runbook: Mainstay's manual, page Runbooks, section MainstayNoRedundancy
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} could not fail over now'
    expr: group by (namespace, mainstay_io_cluster) (mainstay_failover_ready{job="mainstay-postgresql"} == 0) and count by (namespace, mainstay_io_cluster) (group by (namespace, mainstay_io_cluster, member) (mainstay_member_expected{job="mainstay-postgresql"} or label_replace(up{job="mainstay-postgresql", pod!=""}, "member", "$1", "pod", "(.+)"))) > 1
    for: 10m
    labels:
      severity: warning
      topic: failover
  - alert: MainstayRepeatedFailovers
    annotations:
      description: |-
        The primary failed {{ $value }} times within 1h, and cut all clients off each time.{{ range printf `sort(topk(6, max_over_time(mainstay_event_timestamp_seconds{namespace=%q, mainstay_io_cluster=%q, row=~"primary.crash-failover|primary.crash-reopen|primary.hung|holder.expired|replica.suspect|replica.candidate", text!~".*released by.*"}[1h]) > time() - 3600))` $labels.namespace $labels.mainstay_io_cluster | query }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay why -n 100`.
      runbook: Mainstay's manual, page Runbooks, section MainstayRepeatedFailovers
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} keeps losing its primary'
    expr: |-
      sum by (namespace, mainstay_io_cluster) (changes(mainstay_failovers_total{job="mainstay-postgresql"}[1h]) - resets(mainstay_failovers_total{job="mainstay-postgresql"}[1h])) >= 3
      or sum by (namespace, mainstay_io_cluster) (changes(mainstay_decisions_total{job="mainstay-postgresql", row=~"primary.(crash-.+|hung)"}[1h])) >= 3
    labels:
      severity: warning
  - alert: MainstayConnectionsNearLimit
    annotations:
      description: |-
        {{ or $labels.pod $labels.instance }} uses {{ printf "%.0f" $value }} % of the connections that max_connections leaves to ordinary roles. At the limit new clients are refused. End idle sessions, or raise max_connections.{{ range printf `topk(12, mainstay_problem{namespace=%q, mainstay_io_cluster=%q, topic=~"database"})` $labels.namespace $labels.mainstay_io_cluster | query | sortByLabel "member" }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay status --check=all`.
      runbook: Mainstay's manual, page Runbooks, section MainstayConnectionsNearLimit
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} is running out of connections on {{ or $labels.pod $labels.instance }}'
    expr: |-
      100 * sum by (namespace, mainstay_io_cluster, pod, instance) (pg_stat_database_numbackends{job="mainstay-postgresql"})
      / sum by (namespace, mainstay_io_cluster, pod, instance) (pg_settings_max_connections{job="mainstay-postgresql"} - pg_settings_superuser_reserved_connections{job="mainstay-postgresql"}
        - (pg_settings_reserved_connections{job="mainstay-postgresql"} or 0 * pg_settings_max_connections{job="mainstay-postgresql"})) > 90
    for: 5m
    labels:
      severity: warning
  - alert: MainstayPoolUnavailable
    annotations:
      description: |-
        Prometheus sees no pool that is ready, or clients wait more than 5 s for a connection to the server.{{ range printf `topk(12, mainstay_problem{namespace=%q, mainstay_io_cluster=%q, topic=~"other"})` $labels.namespace $labels.mainstay_io_cluster | query | sortByLabel "member" }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay status --check=all`.
      runbook: Mainstay's manual, page Runbooks, section MainstayPoolUnavailable
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} does not serve the clients of its pool'
    expr: |-
      group by (namespace, mainstay_io_cluster) (mainstay_writable{job="mainstay-postgresql"} == 1) and on (namespace, mainstay_io_cluster) (
        mainstay_problem{job="mainstay-postgresql", id=~"pool.(missing|failing)"}
          unless on (namespace, mainstay_io_cluster) label_replace(mainstay_pool_ready == 1, "mainstay_io_cluster", "$1", "mainstay_io_pool", "(.+)")
        or label_replace(pgbouncer_pools_client_maxwait_seconds > 5, "mainstay_io_cluster", "$1", "mainstay_io_pool", "(.+)"))
    for: 2m
    labels:
      severity: critical
  - alert: MainstayArchiveBehind
    annotations:
      description: |-
        Writes of this time would be lost with all members, and WAL fills the volumes up to slotWalCap.{{ range printf `topk(12, mainstay_problem{namespace=%q, mainstay_io_cluster=%q, topic=~"archive"})` $labels.namespace $labels.mainstay_io_cluster | query | sortByLabel "member" }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay status`.
      runbook: Mainstay's manual, page Runbooks, section MainstayArchiveBehind
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} does not get its WAL to the storage'
    expr: |-
      (max by (namespace, mainstay_io_cluster) (last_over_time(mainstay_archive_lag_seconds{job="mainstay-postgresql"}[2m])) > 300
      or max by (namespace, mainstay_io_cluster) (last_over_time(mainstay_archive_failing{job="mainstay-postgresql"}[2m])) == 1)
      unless on (namespace, mainstay_io_cluster) mainstay_source_following{job="mainstay-postgresql"} == 1
    for: 1m
    labels:
      severity: critical
      topic: archive
  - alert: MainstayArchiveNearCap
    annotations:
      description: |-
        WAL that waits for the archive takes {{ printf "%.0f" $value }} % of postgresql.slotWalCap. At the cap the server deletes it, and that time can never be restored. Repair the storage, or raise the cap.{{ range printf `topk(12, mainstay_problem{namespace=%q, mainstay_io_cluster=%q, topic=~"archive"})` $labels.namespace $labels.mainstay_io_cluster | query | sortByLabel "member" }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay status`.
      runbook: Mainstay's manual, page Runbooks, section MainstayArchiveNearCap
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} will soon delete WAL that is not archived'
    expr: |-
      (100 * max by (namespace, mainstay_io_cluster) (mainstay_slot_retained_bytes{job="mainstay-postgresql", slot_name=~"mainstay_archive_.+"})
      / min by (namespace, mainstay_io_cluster) (pg_settings_max_slot_wal_keep_size_bytes{job="mainstay-postgresql"} > 0) > 50)
      unless on (namespace, mainstay_io_cluster) mainstay_source_following{job="mainstay-postgresql"} == 1
    for: 1m
    labels:
      severity: critical
  - alert: MainstayArchiveGap
    annotations:
      description: |-
        A new archive began by itself. Remove the cause.{{ range printf `topk(12, mainstay_problem{namespace=%q, mainstay_io_cluster=%q, topic=~"gap"})` $labels.namespace $labels.mainstay_io_cluster | query | sortByLabel "member" }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay status --check=all`.
      runbook: Mainstay's manual, page Runbooks, section MainstayArchiveGap
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} has a time in its past that can never be restored'
    expr: |-
      (max by (namespace, mainstay_io_cluster) (last_over_time(mainstay_archive_gap{job="mainstay-postgresql"}[2m])) == 1
      unless time() - max by (namespace, mainstay_io_cluster) (last_over_time(mainstay_archive_oldest_restorable_timestamp_seconds{job="mainstay-postgresql"}[2m])) > 86400
      unless max by (namespace, mainstay_io_cluster) (last_over_time(mainstay_archive_gap_by_restore{job="mainstay-postgresql"}[2m])) == 1)
      unless on (namespace, mainstay_io_cluster) mainstay_source_following{job="mainstay-postgresql"} == 1
    labels:
      severity: warning
      topic: gap
  - alert: MainstayBackupMissing
    annotations:
      description: |-
        A restore takes ever longer, and nothing old is deleted.{{ range printf `topk(12, mainstay_problem{namespace=%q, mainstay_io_cluster=%q, topic=~"backup"})` $labels.namespace $labels.mainstay_io_cluster | query | sortByLabel "member" }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay backup`.
      runbook: Mainstay's manual, page Runbooks, section MainstayBackupMissing
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} gets no new base backups'
    expr: |-
      (max by (namespace, mainstay_io_cluster) (last_over_time(mainstay_backup_overdue{job="mainstay-postgresql"}[2m])) == 1
      or min_over_time(max by (namespace, mainstay_io_cluster) (mainstay_backup_failing{job="mainstay-postgresql"})[1h:]) == 1 and max by (namespace, mainstay_io_cluster) (mainstay_backup_failing{job="mainstay-postgresql"} offset 1h))
      unless on (namespace, mainstay_io_cluster) mainstay_source_following{job="mainstay-postgresql"} == 1
    labels:
      severity: warning
      topic: backup
  - alert: MainstayRestoreNotProven
    annotations:
      description: |-
        Perhaps nothing can be restored.{{ range printf `topk(12, mainstay_problem{namespace=%q, mainstay_io_cluster=%q, topic=~"drill"})` $labels.namespace $labels.mainstay_io_cluster | query | sortByLabel "member" }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay backup verify`.
      runbook: Mainstay's manual, page Runbooks, section MainstayRestoreNotProven
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} failed its last restore drill, or the next one is overdue'
    expr: |-
      (max by (namespace, mainstay_io_cluster) (last_over_time(mainstay_restore_drill_failing{job="mainstay-postgresql"}[2m])) == 1
      or max by (namespace, mainstay_io_cluster) (last_over_time(mainstay_restore_drill_overdue{job="mainstay-postgresql"}[2m])) == 1)
      unless on (namespace, mainstay_io_cluster) mainstay_source_following{job="mainstay-postgresql"} == 1
    labels:
      severity: critical
      topic: drill
  - alert: MainstayDumpMissing
    annotations:
      description: |-
        The newest dump grows ever older.{{ range printf `topk(12, mainstay_problem{namespace=%q, mainstay_io_cluster=%q, topic=~"dump"})` $labels.namespace $labels.mainstay_io_cluster | query | sortByLabel "member" }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay status --check=all`.
      runbook: Mainstay's manual, page Runbooks, section MainstayDumpMissing
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} gets no new logical dumps'
    expr: |-
      (max by (namespace, mainstay_io_cluster) (last_over_time(mainstay_dump_overdue{job="mainstay-postgresql"}[2m])) == 1
      or min_over_time(max by (namespace, mainstay_io_cluster) (mainstay_dump_failing{job="mainstay-postgresql"})[1h:]) == 1 and max by (namespace, mainstay_io_cluster) (mainstay_dump_failing{job="mainstay-postgresql"} offset 1h))
      unless on (namespace, mainstay_io_cluster) mainstay_source_following{job="mainstay-postgresql"} == 1
    labels:
      severity: warning
      topic: dump
  - alert: MainstayStatusWarning
    annotations:
      description: |-
        Something is wrong now, or endangers the next failover, restart or restore.{{ $series := printf `mainstay_problem{namespace=%q, mainstay_io_cluster=%q, member=%q, topic=%q}` $labels.namespace $labels.mainstay_io_cluster $labels.member $labels.topic -}}
        {{ range or (query $series) (printf "topk(6, max_over_time(%s[2m]))" $series | query) }}
        {{ .Labels.member }}: {{ .Labels.text }}{{ end }}
        Run `mainstay status --check=all`.
      runbook: Mainstay's manual, page Runbooks, section MainstayStatusWarning
      summary: '{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.mainstay_io_cluster }} has a warning on {{ $labels.member }} ({{ $labels.topic }})'
    expr: |-
      group by (namespace, mainstay_io_cluster, member, topic) (max_over_time(mainstay_problem{job="mainstay-postgresql"}[2m])
        unless (max_over_time(mainstay_problem{job="mainstay-postgresql", id=~"import.copying|member.unhealthy|cluster.(bootstrapping|no-failover|durability)"}[2m]) and on (namespace, mainstay_io_cluster) max_over_time(mainstay_problem{job="mainstay-postgresql", id="import.copying"}[1m])))
      unless on (namespace, mainstay_io_cluster, topic) ALERTS{alertstate="firing", alertname=~"Mainstay.+", alertname!="MainstayStatusWarning"}
    for: 15m
    labels:
      severity: warning
