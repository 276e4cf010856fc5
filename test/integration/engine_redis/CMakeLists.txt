# The Redis engine against real servers, each under its own shim. Needs Debian's redis-server.
if(MAINSTAY_AGENT AND MAINSTAY_RPC)
  mainstay_test(NAME integration_engine_redis
    SOURCES main.cc cluster.cc basics_test.cc files_test.cc wipe_test.cc prior_data_test.cc trouble_test.cc
    DEPS mainstay::engine_redis
    LABELS long TIMEOUT 300)
  target_compile_definitions(integration_engine_redis PRIVATE MAINSTAY_SHIM="$<TARGET_FILE:mainstay-shim>")
  add_dependencies(integration_engine_redis mainstay-shim)
endif()
