# The agent as a program: the driver with an engine, real locks, API servers and backups.
if(MAINSTAY_RPC)
  mainstay_library(NAME sidecar SOURCES assemble.cc sidecar.cc copy_guard.cc node_prober.cc
    DEPS mainstay::runtime mainstay::driver mainstay::agent_config mainstay::lease_kube
    PRIVATE_DEPS mainstay::agent_backup mainstay::kube mainstay::agent_http mainstay::engine_fake mainstay::net mainstay::shim mainstay::rpc)
  target_compile_definitions(mainstay_sidecar PRIVATE MAINSTAY_VERSION="${PROJECT_VERSION}")
endif()
