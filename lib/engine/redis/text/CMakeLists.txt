# Without hiredis: parsers and writers; for unit tests, sanitizers and fuzzing.
mainstay_library(NAME engine_redis_text FAST
  SOURCES client_list.cc conf.cc data_state.cc info.cc metrics_commands.cc metrics_families.cc metrics_table.cc names.cc position_marks.cc server_logs.cc role.cc saved_files.cc settings_guard.cc lost_writes.cc versions.cc users.cc memory_budget.cc symptoms.cc drift.cc
  DEPS mainstay::engine mainstay::election mainstay::metrics mainstay::base)
