# Patroni's REST API as pure functions, without gRPC, for the API servers and for fuzzers.
mainstay_library(NAME agent_patroni SOURCES patroni.cc requests.cc config.cc documents.cc metrics.cc schedule.cc
  DEPS mainstay::agent_config mainstay::http mainstay::metrics mainstay::rpc_api absl::time)
