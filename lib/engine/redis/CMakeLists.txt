# Without hiredis: parsers and writers; for unit tests, sanitizers and fuzzing.
mainstay_library(NAME engine_redis_text FAST
  SOURCES client_list.cc conf.cc data_state.cc info.cc metrics_commands.cc metrics_families.cc metrics_table.cc names.cc position_marks.cc server_logs.cc role.cc saved_files.cc settings_guard.cc lost_writes.cc traits.cc users.cc
  DEPS mainstay::engine mainstay::election mainstay::metrics mainstay::base)
mainstay_library(NAME engine_redis UNITY 10
  SOURCES clients.cc connection.cc engine.cc damaged_files.cc files.cc follow.cc hiredis_reply.cc leader.cc lifecycle.cc metrics.cc metrics_session.cc passwords.cc
          prior_data.cc probe.cc promote.cc saved_position.cc server.cc settings.cc
  DEPS mainstay::engine mainstay::engine_parts mainstay::engine_redis_text mainstay::metrics mainstay::shim mainstay::net mainstay::base
  PRIVATE_DEPS mainstay_dep_hiredis)
