# What a member's data and files hold, and how far they reach.
mainstay_library(NAME engine_redis_data FAST
  SOURCES data_state.cc lost_writes.cc position_marks.cc restored.cc saved_files.cc
  DEPS mainstay::engine_redis_info mainstay::engine mainstay::election mainstay::base)
