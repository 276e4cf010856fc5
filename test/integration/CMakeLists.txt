# Whole clusters with real servers: python programs that start shims and agents (harness/) and judge what clients saw.
# Each of the label `servers` has a row in test/ci/fixed.txt, which has a budget; each of the label `long` has one in test/ci/suites.txt.
foreach(dir shim engine engine_redis redis rabbit)  # libraries of their own: the shim alone, the engines alone, parts beside a real Redis
  add_subdirectory(${dir})
endforeach()

if(NOT MAINSTAY_AGENT OR NOT MAINSTAY_RPC)
  return()
endif()

function(mainstay_cluster_test name timeout label)
  mainstay_script_test(NAME integration_${name} COMMAND test_${name}.py -v LABELS ${label} TIMEOUT ${timeout})
endfunction()

mainstay_cluster_test(checkers 60 servers)
mainstay_cluster_test(torture 60 servers)
# A failover and a switchover of each engine under counted writes; with RabbitMQ, a killed broker, and in the long tour a rolling restart too.
mainstay_script_test(NAME integration_tour COMMAND test_demo.py -v Demo.test_tour LABELS servers TIMEOUT 280)
mainstay_script_test(NAME integration_tour_redis COMMAND test_demo_redis.py -v DemoRedis.test_tour LABELS servers TIMEOUT 280)
mainstay_script_test(NAME integration_tour_rabbitmq COMMAND test_demo_rabbitmq.py -v DemoRabbitmq.test_tour LABELS long TIMEOUT 900)
mainstay_script_test(NAME integration_failover_rabbitmq COMMAND test_demo_rabbitmq.py -v DemoRabbitmq.test_failover LABELS servers TIMEOUT 600)
# No commit without a standby after a change of the primary, and a second fault just then.
mainstay_cluster_test(new_primary 600 servers)
# What `status --check=all` finds in a PostgreSQL cluster, and a restore in place.
mainstay_cluster_test(green 600 servers)
mainstay_cluster_test(witnesses 900 long)
mainstay_cluster_test(server_errors 900 long)
# Redis: a restore to a time, across a failover, and in place.
mainstay_cluster_test(redis_backup 280 servers)
# A cluster follows an outside source: in from a plain PostgreSQL and back, and two sites that swap.
mainstay_cluster_test(source 280 servers)
mainstay_cluster_test(source_plain 900 long)
mainstay_cluster_test(source_sites 900 long)
mainstay_cluster_test(source_copies 900 long)
mainstay_cluster_test(source_archive 1200 long)
mainstay_cluster_test(source_patroni 600 long)
mainstay_cluster_test(source_routes 600 long)
mainstay_script_test(NAME integration_import COMMAND managed/test_import.py -v LABELS long TIMEOUT 900)
mainstay_script_test(NAME integration_import_faults COMMAND managed/test_faults.py -v LABELS long TIMEOUT 900)
mainstay_script_test(NAME integration_import_stages COMMAND managed/test_stages.py -v LABELS long TIMEOUT 900)
mainstay_script_test(NAME integration_import_versions COMMAND managed/test_versions.py -v LABELS long TIMEOUT 280)
# The same for Redis.
mainstay_cluster_test(source_redis 280 servers)
mainstay_cluster_test(source_redis_plain 900 long)
mainstay_cluster_test(source_redis_sites 900 long)
# A major upgrade of PostgreSQL.
mainstay_cluster_test(upgrade 280 servers)
mainstay_cluster_test(upgrade_versions 900 long)
mainstay_cluster_test(upgrade_refusals 900 long)
mainstay_cluster_test(upgrade_data 900 long)
mainstay_cluster_test(upgrade_moved 900 long)
mainstay_cluster_test(upgrade_faults 1200 long)
mainstay_cluster_test(upgrade_backups 900 long)
mainstay_cluster_test(upgrade_coordinator 600 long)
# Parts beside a real Redis, without an agent: metrics and Debian's redis_exporter; the Sentinel port and real clients.
mainstay_cluster_test(redis_metrics 240 servers)
mainstay_cluster_test(sentinel 290 servers)
# RabbitMQ, without an agent: its control on one real node and on three under faults; the probe and the relay of metrics.
mainstay_cluster_test(rabbit_control 290 servers)
mainstay_cluster_test(rabbit_cluster 900 long)
mainstay_cluster_test(rabbit_probe 600 servers)
# The agent beside one real node, under the shim.
mainstay_cluster_test(rabbit_agent 900 servers)
if(NOT MAINSTAY_QUICK)  # the cases with bounds on resident memory, which hold for the shipped build
  mainstay_script_test(NAME integration_rabbit_budgets COMMAND test_rabbit_agent.py -v Agent.test_30_small_and_quiet LABELS servers TIMEOUT 280)
  mainstay_script_test(NAME integration_metrics_budgets COMMAND test_metrics.py -v Metrics.test_memory_after_many_scrapes LABELS servers TIMEOUT 280)
  mainstay_script_test(NAME integration_audit_budgets COMMAND test_audit.py -v DatabaseLog.test_classes_long_lines_and_a_storm LABELS servers TIMEOUT 280)
endif()
# What was declared, rotations, backups, feature flags: the same, and a second node that a backup makes.
mainstay_cluster_test(rabbit_definitions 600 servers)
mainstay_cluster_test(rabbit_backup 900 long)
# Bootstrap, repairs and restarts of three real nodes by their agents, without a person.
mainstay_cluster_test(rabbit_agents 1500 long)
# What a member takes with it when it leaves: classic queues, streams, replicas.
mainstay_cluster_test(rabbit_removal 900 long)
mainstay_cluster_test(rabbit_unknown_data 300 long)
# Where the server is RabbitMQ 4.2 (./dev test --versions): without a majority.
mainstay_cluster_test(rabbit_khepri 1800 long)
mainstay_cluster_test(rabbit_restarts 900 long)
# One other version of each server than Debian's, another one each day.
mainstay_script_test(NAME versions_turn COMMAND versions.py --turn LABELS versions TIMEOUT 1400)
# Settings that it refuses.
mainstay_cluster_test(rabbit_inputs 1200 long)
# What `status --check=all` finds beside a node that calls itself well; the rotation of the cookie.
mainstay_cluster_test(rabbit_status 1200 long)
mainstay_cluster_test(rabbit_witnesses 600 long)
# What machines and networks do to them, each in a network of its own.
mainstay_cluster_test(rabbit_faults 2400 long)
# Of those, what Mnesia answers in another way than Khepri.
mainstay_script_test(NAME integration_rabbit_partitions COMMAND test_rabbit_faults.py -v -k test_03 -k test_1 -k test_90 LABELS long TIMEOUT 1200)
mainstay_cluster_test(local_backup 1500 long)
mainstay_cluster_test(backup 600 long)
mainstay_cluster_test(backup_care 600 long)
mainstay_cluster_test(backup_trouble 900 long)
mainstay_cluster_test(backup_encrypted 600 long)
mainstay_cluster_test(backup_flipped 400 long)
mainstay_cluster_test(backup_contents 600 long)
mainstay_cluster_test(sentinel_port 200 long)
mainstay_cluster_test(ports_tls 200 long)
# Where the server is PostgreSQL 17 or later (./dev test --versions).
mainstay_cluster_test(incremental 600 long)
mainstay_cluster_test(restore_in_place 600 long)
mainstay_cluster_test(restore_timelines 600 long)
mainstay_cluster_test(restore_volumes 900 long)
mainstay_cluster_test(restore_missing 600 long)
mainstay_cluster_test(wal_dir 600 long)
mainstay_cluster_test(check_source 900 long)
mainstay_cluster_test(backup_verbs 900 long)
mainstay_cluster_test(backup_audit 900 long)
mainstay_cluster_test(drill 600 long)
mainstay_cluster_test(archive 1200 long)
mainstay_cluster_test(archive_idle 400 long)
mainstay_cluster_test(archive_handover 1200 long)
mainstay_cluster_test(coordinator 400 long)
mainstay_cluster_test(status_page 900 long)
mainstay_cluster_test(coordinator_killed 600 long)
mainstay_cluster_test(coordinator_backups 900 long)
mainstay_cluster_test(page 400 long)
mainstay_cluster_test(demo 280 long)
mainstay_cluster_test(demo_redis 280 long)
mainstay_script_test(NAME integration_demo_rabbitmq COMMAND test_demo_rabbitmq.py -v DemoRabbitmq.test_ctrl_c_leaves_nothing LABELS long TIMEOUT 900)
mainstay_cluster_test(faults 290 long)
mainstay_cluster_test(dead_node 600 long)
mainstay_cluster_test(admin 290 long)
mainstay_cluster_test(members 290 long)
mainstay_cluster_test(existing_data 290 long)
mainstay_cluster_test(stop_all 600 long)
mainstay_cluster_test(older_volumes 600 long)
mainstay_cluster_test(hosts_file 290 long)
# Transactions that keep standbys closed to sessions.
mainstay_cluster_test(savepoints 290 long)
# Replay after a crash and archive_command take longer than their time-outs.
mainstay_cluster_test(slow_server 400 long)
# Volumes that pause, under PostgreSQL and Redis.
mainstay_cluster_test(slow_storage 600 long)
# Clients have every connection when a member returns.
mainstay_cluster_test(full_pool 400 long)
mainstay_cluster_test(durability 290 long)
# Reports on the standbys hold up the replay that a failover needs.
mainstay_cluster_test(blocked_replay 600 long)
mainstay_cluster_test(accounts 290 long)
mainstay_cluster_test(any_image 200 long)
mainstay_cluster_test(init_scripts 400 long)
mainstay_cluster_test(inputs 900 long)
mainstay_cluster_test(tls 200 long)
mainstay_script_test(NAME integration_links_rabbitmq COMMAND links/test_rabbitmq.py -v LABELS long TIMEOUT 1500)
mainstay_script_test(NAME integration_links_redis COMMAND links/test_redis.py -v LABELS long TIMEOUT 900)
mainstay_script_test(NAME integration_redis_drivers COMMAND redis_drivers/test_switchover.py -v LABELS long TIMEOUT 600)
mainstay_script_test(NAME integration_links_postgres COMMAND links/test_postgres.py -v LABELS long TIMEOUT 900)
mainstay_script_test(NAME integration_pool_planned COMMAND pool/test_planned.py -v LABELS long TIMEOUT 900)
mainstay_script_test(NAME integration_pool_deployments COMMAND pool/test_deployments.py -v LABELS long TIMEOUT 400)
mainstay_script_test(NAME apps_judge COMMAND apps/test_judge.py -v LABELS unit TIMEOUT 60)
mainstay_script_test(NAME integration_pool_kinds COMMAND pool/test_kinds.py -v LABELS long TIMEOUT 400)
mainstay_script_test(NAME integration_pool_faults COMMAND pool/test_faults.py -v LABELS long TIMEOUT 400)
mainstay_script_test(NAME integration_pool_access COMMAND pool/test_access.py -v LABELS long TIMEOUT 500)
mainstay_cluster_test(audit 600 long)
mainstay_cluster_test(endpoints 290 long)
mainstay_cluster_test(keepalived 290 long)
mainstay_cluster_test(metrics 290 long)
mainstay_cluster_test(redis 900 long)
mainstay_cluster_test(patronictl 290 long)
mainstay_cluster_test(redis_modules 200 long)
mainstay_cluster_test(redis_wipe 900 long)
mainstay_cluster_test(redis_frozen 600 long)
mainstay_cluster_test(redis_full 600 long)
mainstay_cluster_test(redis_isolation 900 long)
mainstay_cluster_test(redis_losses 600 long)
mainstay_cluster_test(redis_shutdown 600 long)
mainstay_cluster_test(redis_existing_data 600 long)
mainstay_cluster_test(redis_switchover_faults 1500 long)
mainstay_cluster_test(redis_observability 400 long)
mainstay_cluster_test(redis_busy_server 600 long)
mainstay_cluster_test(redis_limits 600 long)
mainstay_cluster_test(redis_by_hand 400 long)
mainstay_cluster_test(problems 400 long)
mainstay_cluster_test(redis_backup_contents 600 long)
mainstay_cluster_test(redis_backup_faults 600 long)
mainstay_cluster_test(redis_backup_fields 600 long)
mainstay_cluster_test(redis_backup_in_place 600 long)
mainstay_cluster_test(redis_backup_loading 600 long)
mainstay_cluster_test(redis_backup_verbs 600 long)
# To another version, or from Redis to Valkey, one member after the other: ./dev test --versions
mainstay_cluster_test(redis_upgrade 600 long)
mainstay_cluster_test(rabbit_upgrade 1500 long)
# Where a Valkey, a Fluent Bit or a Fluentd is: Debian 12 has none.
mainstay_cluster_test(valkey 900 long)
mainstay_cluster_test(collectors 120 long)
# docs/API.md with grpcurl, Python and Go, which it fetches and compiles.
mainstay_cluster_test(grpc_clients 900 long)

# Short passes on older servers: the cases that depend on the server's version, or that run nowhere else.
mainstay_script_test(NAME integration_links_postgres_short COMMAND links/test_postgres.py -v -k test_nothing_is_seen -k test_a_proxy -k test_a_bad_certificate
  LABELS long TIMEOUT 400)
mainstay_script_test(NAME integration_links_redis_short COMMAND links/test_redis.py -v -k test_the_wire -k test_bad_files -k test_a_firewall LABELS long TIMEOUT 400)
mainstay_script_test(NAME integration_redis_backup_search COMMAND test_redis_backup_loading.py -v Commands.test_of_redisearch LABELS long TIMEOUT 200)
mainstay_script_test(NAME integration_source_redis_newer COMMAND test_source_redis_plain.py -v -k test_a_newer_source -k test_a_source_that_is_upgraded
  LABELS long TIMEOUT 200)
