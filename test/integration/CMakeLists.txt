# Whole clusters with real servers: python programs that start shims and agents (harness.py) and judge what clients saw.
# `./dev test integration` runs them, one at a time: each wants the machine for itself.
foreach(dir shim engine engine_redis redis rabbit)  # libraries of their own: the shim alone, the engines alone, parts beside a real Redis
  add_subdirectory(${dir})
endforeach()

if(NOT MAINSTAY_AGENT OR NOT MAINSTAY_RPC)
  return()
endif()

# Not Python3_EXECUTABLE: Debian's own, where apt puts psycopg2.
function(mainstay_cluster_test name timeout label)
  add_test(NAME integration_${name} COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${ARGN})
  set_tests_properties(integration_${name} PROPERTIES TIMEOUT ${timeout} LABELS ${label} RUN_SERIAL ON
    ENVIRONMENT "MAINSTAY_BUILD=${CMAKE_BINARY_DIR};MAINSTAY_TEST_LOGS=${CMAKE_BINARY_DIR}/integration-logs;PYTHONDONTWRITEBYTECODE=1")
endfunction()

add_test(NAME integration_checkers COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_checkers.py)
set_tests_properties(integration_checkers PROPERTIES TIMEOUT 60 LABELS integration ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1")
add_test(NAME integration_torture COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_torture.py)
set_tests_properties(integration_torture PROPERTIES TIMEOUT 60 LABELS integration ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1")
# What `status --check=all` finds in a PostgreSQL cluster, and a restore in place.
mainstay_cluster_test(green 600 integration)
# Parts beside a real Redis, without an agent: metrics and Debian's redis_exporter; the Sentinel port and real clients.
mainstay_cluster_test(redis_metrics 240 integration)
mainstay_cluster_test(sentinel 290 integration)
# RabbitMQ, without an agent: its control on one real node and on three under faults; the probe and the relay of metrics.
mainstay_cluster_test(rabbit_control 290 integration)
mainstay_cluster_test(rabbit_cluster 900 clusters)
mainstay_cluster_test(rabbit_probe 600 integration)
# The agent beside one real node, under the shim.
mainstay_cluster_test(rabbit_agent 900 integration)
# What was declared, rotations, backups, feature flags: the same, and a second node that a backup makes.
mainstay_cluster_test(rabbit_definitions 600 integration)
# Bootstrap, repairs, restarts of three real nodes without a person (test/integration/rabbit/maintainer_tool.cc).
mainstay_cluster_test(rabbit_maintenance 1500 clusters)
# The same by three agents with their shims.
mainstay_cluster_test(rabbit_agents 1500 clusters)
# What a member takes with it when it leaves: classic queues, streams, replicas.
mainstay_cluster_test(rabbit_removal 900 clusters)
# Where the server is RabbitMQ 4.2 (./dev test --versions): without a majority.
mainstay_cluster_test(rabbit_khepri 1800 clusters)
# One other version of each server than Debian's, another one each day.
add_test(NAME versions_turn COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/versions.py --turn)
set_tests_properties(versions_turn PROPERTIES TIMEOUT 280 LABELS versions RUN_SERIAL ON SKIP_RETURN_CODE 3
  ENVIRONMENT "MAINSTAY_BUILD=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
# Settings that it refuses.
mainstay_cluster_test(rabbit_inputs 1200 clusters)
# What `status --check=all` finds beside a node that calls itself well; the rotation of the cookie.
mainstay_cluster_test(rabbit_status 1200 clusters)
# What machines and networks do to them, each in a network of its own.
mainstay_cluster_test(rabbit_faults 2400 clusters)
# Label clusters: `./dev test clusters`, run by name and before anything is called resolved.
mainstay_cluster_test(local_backup 1500 clusters)
mainstay_cluster_test(backup 600 clusters)
mainstay_cluster_test(backup_care 600 clusters)
mainstay_cluster_test(backup_trouble 900 clusters)
mainstay_cluster_test(backup_encrypted 600 clusters)
mainstay_cluster_test(backup_flipped 400 clusters)
mainstay_cluster_test(backup_contents 600 clusters)
mainstay_cluster_test(sentinel_port 200 clusters)
# Where the server is PostgreSQL 17 or later (./dev test --versions).
mainstay_cluster_test(incremental 600 clusters)
mainstay_cluster_test(restore_in_place 600 clusters)
mainstay_cluster_test(restore_timelines 600 clusters)
mainstay_cluster_test(restore_volumes 900 clusters)
mainstay_cluster_test(backup_verbs 900 clusters)
mainstay_cluster_test(backup_audit 900 clusters)
mainstay_cluster_test(drill 600 clusters)
mainstay_cluster_test(archive 1200 clusters)
mainstay_cluster_test(archive_idle 400 clusters)
mainstay_cluster_test(archive_handover 1200 clusters)
mainstay_cluster_test(by_hand 280 clusters)
mainstay_cluster_test(coordinator 400 clusters)
mainstay_cluster_test(coordinator_killed 600 clusters)
mainstay_cluster_test(coordinator_backups 900 clusters)
mainstay_cluster_test(page 400 clusters)
mainstay_cluster_test(demo 280 clusters)
mainstay_cluster_test(demo_redis 280 clusters)
mainstay_cluster_test(demo_rabbitmq 900 clusters)
mainstay_cluster_test(faults 290 clusters)
mainstay_cluster_test(admin 290 clusters)
mainstay_cluster_test(members 290 clusters)
# Transactions that keep standbys closed to sessions.
mainstay_cluster_test(savepoints 290 clusters)
# Replay after a crash and archive_command take longer than their time-outs.
mainstay_cluster_test(slow_server 400 clusters)
# Clients have every connection when a member returns.
mainstay_cluster_test(full_pool 400 clusters)
mainstay_cluster_test(durability 290 clusters)
mainstay_cluster_test(accounts 290 clusters)
mainstay_cluster_test(inputs 900 clusters)
mainstay_cluster_test(tls 200 clusters)
mainstay_cluster_test(audit 600 clusters)
mainstay_cluster_test(endpoints 290 clusters)
mainstay_cluster_test(keepalived 290 clusters)
mainstay_cluster_test(metrics 290 clusters)
mainstay_cluster_test(redis 900 clusters)
mainstay_cluster_test(patronictl 290 clusters)
mainstay_cluster_test(redis_modules 200 clusters)
mainstay_cluster_test(redis_wipe 900 clusters)
mainstay_cluster_test(redis_frozen 600 clusters)
mainstay_cluster_test(redis_full 600 clusters)
mainstay_cluster_test(redis_isolation 900 clusters)
mainstay_cluster_test(redis_losses 600 clusters)
mainstay_cluster_test(redis_existing_data 600 clusters)
mainstay_cluster_test(redis_switchover_faults 1500 clusters)
mainstay_cluster_test(redis_observability 400 clusters)
mainstay_cluster_test(redis_busy_server 600 clusters)
mainstay_cluster_test(redis_limits 600 clusters)
mainstay_cluster_test(redis_by_hand 400 clusters)
# To another version, or from Redis to Valkey, one member after the other: ./dev test --versions
mainstay_cluster_test(redis_upgrade 600 clusters)
mainstay_cluster_test(rabbit_upgrade 1500 clusters)
# Where a Valkey, a Fluent Bit or a Fluentd is: Debian 12 has none.
mainstay_cluster_test(valkey 900 clusters)
mainstay_cluster_test(collectors 120 clusters)
