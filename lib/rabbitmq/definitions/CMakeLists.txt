# What a cluster shall have, and what it has: declared, compared, made, kept.
mainstay_library(NAME rabbitmq_definitions
  SOURCES backups.cc declared_users.cc declarer.cc definitions.cc drift.cc initial_restore.cc loading.cc password.cc secrets.cc stored_backups.cc topology.cc upkeep.cc yaml_json.cc
  DEPS mainstay::audit mainstay::backup mainstay::age mainstay::store mainstay::rabbitmq_control mainstay::erlang_text mainstay::base
  PRIVATE_DEPS mainstay::yaml_document mainstay_dep_yaml mainstay_dep_openssl)
