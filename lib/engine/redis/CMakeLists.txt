add_subdirectory(info)
add_subdirectory(conf)
add_subdirectory(data)
mainstay_library(NAME engine_redis UNITY 13
  SOURCES client_ports.cc clients.cc connection.cc damaged_files.cc data_dir.cc engine.cc follow.cc handover.cc hiredis_reply.cc lifecycle.cc loss_counter.cc member_links.cc memory.cc metrics.cc metrics_session.cc
          passwords.cc peer_servers.cc prior_data.cc probe.cc probe_session.cc promote.cc replication_link.cc replication_tls.cc restore.cc saved_position.cc server.cc server_users.cc settings.cc
          source.cc source_check.cc source_link.cc source_proof.cc source_relay.cc source_session.cc source_survey.cc source_watch.cc status_board.cc tls_check.cc tls_port.cc tls_routes.cc upkeep.cc
  DEPS mainstay::engine mainstay::engine_common mainstay::engine_redis_conf mainstay::engine_redis_data mainstay::metrics mainstay::shim mainstay::net mainstay::base
  PRIVATE_DEPS mainstay_dep_hiredis mainstay_dep_openssl)
