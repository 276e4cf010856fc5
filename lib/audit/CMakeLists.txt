mainstay_library(NAME audit UNITY 4
  SOURCES audit.cc database_log.cc flat_json.cc format.cc line.cc line_cutter.cc output.cc pg_stderr.cc rabbit_event.cc rabbit_log.cc redact.cc redis_log.cc redis_redact.cc tail.cc rabbit_access.cc
  DEPS mainstay::base mainstay::election PRIVATE_DEPS mainstay::engine)
