# The PostgreSQL engine against real servers, each under its own shim. Needs Debian's postgresql-15 (or another 13 to 19;
# $MAINSTAY_PG_BIN names the folder with the programs of one: --gtest_filter=Metrics.* is the part that looks at versions).
function(mainstay_engine_test name)
  mainstay_test(NAME ${name} SOURCES main.cc cluster.cc ${ARGN} DEPS mainstay::engine_postgres mainstay_dep_pq LABELS long TIMEOUT 900)
  target_compile_definitions(${name} PRIVATE MAINSTAY_SHIM="$<TARGET_FILE:mainstay-shim>")
  add_dependencies(${name} mainstay-shim)
endfunction()

if(MAINSTAY_AGENT AND MAINSTAY_RPC)
  mainstay_engine_test(integration_engine_postgres
    access_test.cc basics_test.cc metrics_test.cc sync_test.cc faults_test.cc log_end_test.cc warnings_test.cc)
  mainstay_engine_test(integration_engine_postgres_rejoin rejoin_test.cc copies_test.cc slots_test.cc history_test.cc)
endif()
