# The work of `mainstay source check` and `mainstay source prepare`.
mainstay_library(NAME source_verbs SOURCES redis.cc verbs.cc
  DEPS mainstay::ctl PRIVATE_DEPS mainstay::backup_verbs mainstay::engine_postgres mainstay::engine_redis)
