add_subdirectory(info)
add_subdirectory(conf)
add_subdirectory(data)
mainstay_library(NAME engine_redis UNITY 10
  SOURCES clients.cc connection.cc engine.cc damaged_files.cc files.cc follow.cc hiredis_reply.cc peer_servers.cc lifecycle.cc metrics.cc metrics_session.cc passwords.cc
          prior_data.cc probe.cc promote.cc saved_position.cc server.cc settings.cc silence.cc upkeep.cc memory.cc
  DEPS mainstay::engine mainstay::engine_common mainstay::engine_redis_conf mainstay::engine_redis_data mainstay::metrics mainstay::shim mainstay::net mainstay::base
  PRIVATE_DEPS mainstay_dep_hiredis)
