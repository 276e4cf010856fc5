# What the agents and the coordinator run on: loop, threads, process. No configuration and no gRPC, so that tests build fast.
mainstay_library(NAME runtime_base SOURCES agent_journal.cc asio_loop.cc background_thread.cc memory_trim.cc part.cc process.cc resource_warnings.cc view_board.cc worker.cc
  DEPS mainstay::base mainstay::election mainstay::audit mainstay::rpc_api absl::statusor absl::strings Threads::Threads PRIVATE_DEPS mainstay_dep_boost)
