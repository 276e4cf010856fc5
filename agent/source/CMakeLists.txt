# The work of `mainstay source check` and `mainstay source prepare`.
mainstay_library(NAME source_verbs SOURCES verbs.cc
  DEPS mainstay::ctl PRIVATE_DEPS mainstay::backup_verbs mainstay::engine_postgres)
