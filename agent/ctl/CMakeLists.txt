mainstay_library(NAME ctl UNITY 24
  SOURCES archive_line.cc agent_flags.cc coordinator_retry.cc backup_flags.cc broker_backups.cc broker_restore.cc certs_verbs.cc cli.cc cluster.cc completion.cc config_verbs.cc contexts.cc coordinator_verbs.cc output_format.cc flags.cc grammar.cc completion_names.cc config_edit_verbs.cc plan_verbs.cc progress.cc confirm.cc render_status.cc render_why.cc risks.cc seeds.cc server_check.cc source_verbs.cc table.cc admin_verbs.cc agent_verb.cc logs_verb.cc status_verbs.cc convert_verb.cc
  DEPS mainstay::agent_config mainstay::backup mainstay::store mainstay::convert mainstay::engine_postgres_conf mainstay::engine_postgres_sql mainstay::engine_redis_conf mainstay::certs mainstay::rabbitmq_definitions mainstay::rabbitmq_conf mainstay::rabbitmq_control mainstay::coordinator_logic mainstay::rpc PRIVATE_DEPS mainstay_dep_cli11)
# Outside the unity files, so that a change to a verb does not compile CLI11 again.
target_sources(mainstay_ctl PRIVATE parser.cc)
