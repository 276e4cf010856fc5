mainstay_test(NAME unit_kube
  SOURCES client_test.cc config_test.cc credentials_test.cc http_test.cc object_test.cc watch_test.cc store_text_test.cc store_test.cc lock_origin_test.cc
  DEPS mainstay::kube mainstay::lease_kube LABELS unit threads)
