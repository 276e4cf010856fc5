mainstay_test(NAME unit_http SOURCES hostile_test.cc http_test.cc tls_test.cc ../rpc/pki.cc
  DEPS mainstay::certs mainstay::http mainstay_dep_openssl LABELS unit threads)
