# PostgreSQL's part of the agent.
mainstay_library(NAME postgres_agent SOURCES builder.cc wal_warnings.cc
  PRIVATE_DEPS mainstay::sidecar mainstay::agent_backup mainstay::engine_postgres)
