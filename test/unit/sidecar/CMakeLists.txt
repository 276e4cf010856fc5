if(NOT MAINSTAY_AGENT)
  return()
endif()
mainstay_test(NAME unit_copy_guard SOURCES copy_guard_test.cc DEPS mainstay::sidecar mainstay::kube LABELS unit)
