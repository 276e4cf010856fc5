if(NOT MAINSTAY_AGENT)
  return()
endif()
mainstay_test(NAME unit_sentinel_listener SOURCES sentinel_listener_test.cc DEPS mainstay::redis_agent LABELS unit)
