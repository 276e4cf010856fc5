# What a coordinator knows of clusters and what it does next: pure, without I/O and clock, for unit tests and fuzzing.
mainstay_library(NAME coordinator_logic SOURCES fleet.cc fleet_view.cc plan.cc plan_make.cc plan_run.cc plan_text.cc plan_time.cc same_name.cc
  DEPS mainstay::base mainstay::engine mainstay::rpc_api mainstay::proto absl::statusor)
