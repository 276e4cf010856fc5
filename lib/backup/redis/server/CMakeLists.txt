# What needs a running server: time marks, the recorder, snapshots.
mainstay_library(NAME backup_redis_server
  SOURCES make_snapshot.cc recorder.cc replica_link.cc time_marker.cc
  DEPS mainstay::backup_redis mainstay::engine_redis)
