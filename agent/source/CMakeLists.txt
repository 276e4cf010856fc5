# The work of `mainstay source check` and `mainstay source prepare`.
mainstay_library(NAME source_verbs SOURCES archive_check.cc redis.cc verbs.cc
  DEPS mainstay::ctl PRIVATE_DEPS mainstay::agent_backup mainstay::backup_verbs mainstay::engine_postgres mainstay::engine_redis)
