# What engines with a shim have in common. No database in it.
mainstay_library(NAME engine_common
  SOURCES background_file.cc canceller.cc certificate_watch.cc fence_guard.cc key_pair.cc loss_history.cc restore_note.cc shim_status.cc
  DEPS mainstay::engine mainstay::shim mainstay::election mainstay::base
  PRIVATE_DEPS mainstay::net mainstay_dep_openssl)
