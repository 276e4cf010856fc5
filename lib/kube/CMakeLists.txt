mainstay_library(NAME kube SOURCES claim.cc client.cc config.cc credentials.cc http.cc kubeconfig.cc object.cc rights.cc watch.cc
  DEPS mainstay::net mainstay::base mainstay_dep_openssl PRIVATE_DEPS mainstay_dep_yaml)
