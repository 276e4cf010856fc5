# Positions, timelines, WAL records and pg_control.
mainstay_library(NAME engine_postgres_wal
  SOURCES controldata.cc crc32c.cc history.cc lsn.cc wal_end.cc wal_records.cc wal_scan.cc
  DEPS mainstay::engine_postgres_sql mainstay::base)
