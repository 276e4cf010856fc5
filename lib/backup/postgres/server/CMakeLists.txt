# What needs a running server: base backups, dumps, recovery, drills.
mainstay_library(NAME backup_postgres_server
  SOURCES base_backup.cc drill.cc in_place.cc libraries.cc local_backup.cc make_backup.cc make_dump.cc postgres_primary.cc
          recover.cc sql_files.cc
  DEPS mainstay::backup_postgres mainstay::engine_postgres mainstay::engine_common mainstay::shim PRIVATE_DEPS mainstay_dep_pq)
