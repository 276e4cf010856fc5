{{/*
The alerts, as YAML for _alerts.tpl. The manual has a runbook for each.

  of        who has it: primary (the engines with one), postgresql, redis, rabbitmq, backups, drills, pool; default: all
            (a cluster that follows a source makes no backups, and has none of those alerts meanwhile)
  only      the one engine among those that has it
  except    what is different for an engine
  topics    the mainstay_problem that its text quotes. While it fires, MainstayStatusWarning leaves the topic `covers` to it.
  events    the mainstay_event_timestamp_seconds that its text quotes
  agents    if no agent answers, its text says only that
  own       its text quotes the problems of the alert's own member and topic
  run       the arguments of the command that tells more

Words that are replaced: SELECT (the cluster's series), CLUSTER (its labels), WATCHED (a series that exists even without agents), MEMBERS and
HEALTHY (a series for each such member), LAGGING, FOLLOWING, AVAILABLE, SPOOL, THRESHOLD, WINDOW, SECONDS (of the window). Texts also have WHERE (the member), and OWN
with its arguments NAMES (the series of the alert's cluster, for printf). [[ ]] are the braces of Prometheus' templates.
NOT_COPYING, NOT_WAITING and NOT_EXPECTED leave out the cluster, the members and the problems that only await the first copy of an import.
*/}}
{{- define "mainstay.alerts.list" -}}
# An agent that is older than mainstay_writable has only the lease to show. Replicas that stream vouch for a primary that is not scraped.
# A cluster that follows a source is meant to accept no writes, so there a standby leader that runs counts.
# A new cluster gets a quarter of an hour to pull its images.
- alert: MainstayNoPrimary
  of: [primary]
  severity: critical
  for: 1m
  expr: |-
    WATCHED
    unless on (CLUSTER) (mainstay_lease_held{SELECT} == 1 unless on (CLUSTER, instance) mainstay_writable{SELECT} == 0)FOLLOWING
    unless on (CLUSTER) (mainstay_healthy{SELECT} == 1 unless on (CLUSTER) (mainstay_role{SELECT, role=~"primary|standby_leader"} == 1 or mainstay_problem{SELECT, topic="writes"}))
    and on (CLUSTER) (max_over_time(mainstay_writable{SELECT}[1h]) == 1 or mainstay_lease_epoch{SELECT} > 1 or max_over_time(WATCHED[1h] offset 15m))NOT_COPYING
  summary: accepts no writes
  effect: Clients cannot write.
  topics: [writes, member, database, lock, disk, failover]
  covers: writes
  agents: true
  run: why
# A broker whose agent is not scraped counts if the others reach it.
- alert: MainstayNoMajority
  of: [rabbitmq]
  severity: critical
  for: 2m
  expr: |-
    WATCHED
    unless on (CLUSTER) 2 * count by (CLUSTER) (HEALTHY) > count by (CLUSTER) (MEMBERS)
    unless on (CLUSTER) count by (CLUSTER) (MEMBERS) > 2 * (sum by (CLUSTER) (1 - mainstay_healthy{SELECT})
      + min by (CLUSTER) (mainstay_rabbitmq_peers_unreachable{SELECT} and on (CLUSTER, instance) mainstay_healthy{SELECT} == 1))
    and on (CLUSTER) (max_over_time(mainstay_failover_ready{SELECT}[1h]) == 1 or max_over_time(WATCHED[1h] offset 15m))
  summary: has no majority of brokers that serve
  effect: Quorum queues and streams take no messages, and nothing can be declared.
  topics: [member, queues, lock]
  agents: true
  run: status --check=all
- alert: MainstayPublishersBlocked
  of: [rabbitmq]
  severity: critical
  for: 2m
  expr: max by (CLUSTER) (mainstay_rabbitmq_blocked{SELECT}) == 1
  summary: blocks all publishers
  effect: Publishes wait on every node, because one lacks memory or disk space. Consumers go on.
  topics: [writes]
  covers: writes
  run: status --check=all
- alert: MainstayQueueUnavailable
  of: [rabbitmq]
  severity: critical
  for: 5m
  expr: group by (CLUSTER) (mainstay_problem{SELECT, topic="queues"})
  summary: has queues that cannot be used
  effect: Clients can neither publish to these queues nor consume from them.
  topics: [queues, member]
  covers: queues
  run: status --check=all
- alert: MainstayWritesLost
  of: [primary]
  severity: critical
  except: {redis: {severity: warning}}  # each of its failovers may lose some
  window: 1h
  expr: time() - max by (CLUSTER) (max_over_time(mainstay_event_timestamp_seconds{SELECT, row="data.loss"}[WINDOW])) < SECONDS
  summary: may have lost acknowledged writes
  effect: Tell the applications' owners which time is in question.
  events: [data.loss, replica.begin-anew]
  run: status
- alert: MainstayDiskFilling
  severity: critical
  for: 5m
  threshold: 10  # percent that are free; RabbitMQ cannot use what is below its own limit
  expr: |-
    min by (CLUSTER, pod, instance) (100 * AVAILABLE / mainstay_disk_size_bytes{SELECT}) < THRESHOLD
  summary: is running out of disk space on WHERE
  effect: Only [[ printf "%.1f" $value ]] % of a volume of WHERE can still be used. When it is full, writes fail. Enlarge it, or free space.
  topics: [disk]
  covers: disk
  run: status --check=all
- alert: MainstayMemberUnhealthy
  severity: warning
  for: 15m
  threshold: 268435456  # bytes of lag
  except: {rabbitmq: {threshold: null}}
  expr: MEMBERS unless HEALTHY NOT_WAITINGLAGGING
  summary: has to do without [[ $labels.member ]]
  effect: >-
    The member [[ $labels.member ]] is down, does not follow the others, or is far behind them.
    [[- if not (printf `mainstay_healthy{OWN, member=%q} or mainstay_up{OWN, pod=%q}` NAMES $labels.member NAMES $labels.member | query) ]]
    Prometheus gets no answer from its agent.[[ end ]]
    [[- if gt $value 1.0 ]] It is [[ humanize1024 $value ]]B behind the primary.[[ end ]]
  topics: [member]
  covers: member
  run: status --check=all
- alert: MainstayNoRedundancy
  of: [primary]
  severity: warning
  for: 10m
  expr: group by (CLUSTER) (mainstay_failover_ready{SELECT} == 0) and count by (CLUSTER) (MEMBERS) > 1
  summary: could not fail over now
  effect: The next failure of the primary would stop writes until somebody acts.
  topics: [failover, member]
  covers: failover
  run: status --check=all
- alert: MainstayRepeatedFailovers
  of: [primary]
  severity: warning
  threshold: 3
  window: 1h
  expr: |-
    sum by (CLUSTER) (changes(mainstay_failovers_total{SELECT}[WINDOW]) - resets(mainstay_failovers_total{SELECT}[WINDOW])) >= THRESHOLD
    or sum by (CLUSTER) (changes(mainstay_decisions_total{SELECT, row=~"primary.(crash-.+|hung)"}[WINDOW])) >= THRESHOLD
  summary: keeps losing its primary
  effect: The primary failed [[ $value ]] times within WINDOW, and cut all clients off each time.
  events: [primary.crash-failover, primary.crash-reopen, primary.hung, holder.expired, replica.suspect, replica.candidate]
  run: why -n 100
# Ordinary roles cannot use the reserved connections. PostgreSQL has reserved_connections from 16 on.
- alert: MainstayConnectionsNearLimit
  of: [postgresql]
  severity: warning
  for: 5m
  threshold: 90  # percent
  expr: |-
    100 * sum by (CLUSTER, pod, instance) (pg_stat_database_numbackends{SELECT})
    / sum by (CLUSTER, pod, instance) (pg_settings_max_connections{SELECT} - pg_settings_superuser_reserved_connections{SELECT}
      - (pg_settings_reserved_connections{SELECT} or 0 * pg_settings_max_connections{SELECT})) > THRESHOLD
  summary: is running out of connections on WHERE
  effect: WHERE uses [[ printf "%.0f" $value ]] % of the connections that max_connections leaves to ordinary roles. At the limit new clients are refused. End idle sessions, or raise max_connections.
  topics: [database]
  run: status --check=all
- alert: MainstayConnectionsNearLimit
  of: [redis]
  severity: warning
  for: 5m
  threshold: 90  # percent
  expr: max by (CLUSTER, pod, instance) (100 * redis_connected_clients{SELECT} / (redis_max_clients{SELECT} > 0)) > THRESHOLD
  summary: is running out of connections on WHERE
  effect: WHERE uses [[ printf "%.0f" $value ]] % of maxclients. At the limit new clients are refused. Close leaked connections, or raise it.
  topics: [database]
  run: status --check=all
# The primary's warning shows that there should be a pool, also when none is scraped. Without a primary, MainstayNoPrimary says it all.
- alert: MainstayPoolUnavailable
  of: [pool]
  only: postgresql
  severity: critical
  for: 2m
  threshold: 5  # seconds
  expr: |-
    group by (CLUSTER) (mainstay_writable{SELECT} == 1) and on (CLUSTER) (
      mainstay_problem{SELECT, id=~"pool.(missing|failing)"}
        unless on (CLUSTER) label_replace(mainstay_pool_ready == 1, "mainstay_io_cluster", "$1", "mainstay_io_pool", "(.+)")
      or label_replace(pgbouncer_pools_client_maxwait_seconds > THRESHOLD, "mainstay_io_cluster", "$1", "mainstay_io_pool", "(.+)"))
  summary: does not serve the clients of its pool
  effect: Prometheus sees no pool that is ready, or clients wait more than THRESHOLD s for a connection to the server.
  topics: [other]
  run: status --check=all
# A cache that can evict is meant to be full.
- alert: MainstayMemoryFull
  of: [redis]
  severity: warning
  for: 5m
  threshold: 90  # percent
  expr: |-
    max by (CLUSTER) (
      100 * (redis_memory_used_bytes{SELECT} - redis_mem_not_counted_for_eviction_bytes{SELECT}) / (redis_memory_max_bytes{SELECT} > 0) > THRESHOLD
      and on (CLUSTER, instance) (
        redis_instance_info{SELECT, role="master", maxmemory_policy="noeviction"}
        or redis_instance_info{SELECT, role="master", maxmemory_policy=~"volatile-.*"} unless on (CLUSTER, instance) redis_db_keys_expiring{SELECT} > 0))
  summary: is running out of memory
  effect: The primary uses [[ printf "%.0f" $value ]] % of maxmemory and can evict nothing. At the limit it refuses writes. Delete keys, or give it more memory.
  topics: [database]
  run: status --check=all
# How many messages may wait depends on the applications.
- alert: MainstayBacklog
  of: [rabbitmq]
  enabled: false
  severity: warning
  for: 15m
  threshold: 100000
  expr: sum by (CLUSTER) (rabbitmq_queue_messages_ready{SELECT}) > THRESHOLD
  summary: has many messages waiting
  effect: '[[ humanize $value ]] messages wait for consumers. `rabbitmqctl list_queues name messages_ready consumers` shows in which queues.'
  topics: [queues, writes]
  run: status --check=all
# Only the primary reports on backups. Its last word stands for two minutes, so that a lost scrape or a switchover ends no alert.
- alert: MainstayArchiveBehind
  of: [backups]
  severity: critical
  for: 1m
  threshold: 300  # seconds
  expr: |-
    max by (CLUSTER) (last_over_time(mainstay_archive_lag_seconds{SELECT}[2m])) > THRESHOLD
    or max by (CLUSTER) (last_over_time(mainstay_archive_failing{SELECT}[2m])) == 1
  summary: does not get its WAL to the storage
  effect: Writes of this time would be lost with all members, and WAL fills the volumes up to slotWalCap.
  except:
    redis:
      summary: does not get its writes to the storage
      effect: Writes of this time would be lost with all members, and they fill the primary's volume up to backup.spool.
  topics: [archive]
  covers: archive
  run: status
# PostgreSQL's own figures: they are right whatever the agent can learn from the storage. A cap of -1 is none.
- alert: MainstayArchiveNearCap
  of: [backups]
  severity: critical
  for: 1m
  threshold: 50  # percent
  expr: |-
    100 * max by (CLUSTER) (mainstay_slot_retained_bytes{SELECT, slot_name=~"mainstay_archive_.+"})
    / min by (CLUSTER) (pg_settings_max_slot_wal_keep_size_bytes{SELECT} > 0) > THRESHOLD
  summary: will soon delete WAL that is not archived
  effect: >-
    WAL that waits for the archive takes [[ printf "%.0f" $value ]] % of postgresql.slotWalCap. At the cap the server deletes it, and that time can
    never be restored. Repair the storage, or raise the cap.
  except:
    redis:
      expr: 100 * max by (CLUSTER) (last_over_time(mainstay_archive_lag_bytes{SELECT}[2m])) / SPOOL > THRESHOLD
      summary: risks a gap in its archive
      effect: >-
        Writes that wait for the archive take [[ printf "%.0f" $value ]] % of backup.spool before compression. Once it is full, a time begins
        that can never be restored. Repair the storage, or raise it.
  topics: [archive]
  run: status
- alert: MainstayArchiveGap
  of: [backups]
  severity: warning
  window: 1d
  expr: |-
    max by (CLUSTER) (last_over_time(mainstay_archive_gap{SELECT}[2m])) == 1
    unless time() - max by (CLUSTER) (last_over_time(mainstay_archive_oldest_restorable_timestamp_seconds{SELECT}[2m])) > SECONDS
    unless max by (CLUSTER) (last_over_time(mainstay_archive_gap_by_restore{SELECT}[2m])) == 1
  summary: has a time in its past that can never be restored
  effect: A new archive began by itself. Remove the cause.
  topics: [gap]
  covers: gap
  run: status --check=all
- alert: MainstayBackupMissing
  of: [backups]
  severity: warning
  window: 1h
  expr: |-
    max by (CLUSTER) (last_over_time(mainstay_backup_overdue{SELECT}[2m])) == 1
    or min_over_time(max by (CLUSTER) (mainstay_backup_failing{SELECT})[WINDOW:]) == 1 and max by (CLUSTER) (mainstay_backup_failing{SELECT} offset WINDOW)
  summary: gets no new base backups
  except: {redis: {summary: gets no new snapshots}}
  effect: A restore takes ever longer, and nothing old is deleted.
  topics: [backup]
  covers: backup
  run: backup
- alert: MainstayRestoreNotProven
  of: [backups]
  severity: critical
  expr: |-
    max by (CLUSTER) (last_over_time(mainstay_restore_drill_failing{SELECT}[2m])) == 1
    or max by (CLUSTER) (last_over_time(mainstay_restore_drill_overdue{SELECT}[2m])) == 1
  summary: failed its last restore drill, or the next one is overdue
  effect: Perhaps nothing can be restored.
  topics: [drill]
  covers: drill
  run: backup verify
# Agents learn of drills from their results, and a pod that never starts leaves none. The hour bridges failovers.
- alert: MainstayDrillNeverPassed
  of: [drills]
  severity: critical
  expr: max by (CLUSTER) (max_over_time(mainstay_archive_failing{SELECT}[1h])) unless max by (CLUSTER) (mainstay_restore_proven_timestamp_seconds{SELECT})
  summary: has never passed a restore drill
  effect: >-
    Perhaps nothing can be restored. `kubectl describe pod -n [[ $labels.namespace ]] -l app.kubernetes.io/component=drill` shows why the drill's pod
    does not start or ends early.
  topics: [drill, backup]
  run: status --check=all
- alert: MainstayDumpMissing
  of: [backups]
  only: postgresql
  severity: warning
  window: 1h
  expr: |-
    max by (CLUSTER) (last_over_time(mainstay_dump_overdue{SELECT}[2m])) == 1
    or min_over_time(max by (CLUSTER) (mainstay_dump_failing{SELECT})[WINDOW:]) == 1 and max by (CLUSTER) (mainstay_dump_failing{SELECT} offset WINDOW)
  summary: gets no new logical dumps
  effect: The newest dump grows ever older.
  topics: [dump]
  covers: dump
  run: status --check=all
# Last, so that it sees which of the others fire. The window bridges lost scrapes, and faults that come and go.
- alert: MainstayStatusWarning
  severity: warning
  for: 15m
  window: 2m
  expr: |-
    group by (CLUSTER, member, topic) (max_over_time(mainstay_problem{SELECT}[WINDOW])NOT_EXPECTED)
    unless on (CLUSTER, topic) ALERTS{alertstate="firing", alertname=~"Mainstay.+", alertname!="MainstayStatusWarning"}
  summary: has a warning on [[ $labels.member ]] ([[ $labels.topic ]])
  effect: Something is wrong now, or endangers the next failover, restart or restore.
  own: true
  run: status --check=all
{{- end -}}
