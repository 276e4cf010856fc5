set(sources client.cc config.cc credentials.cc http.cc kubeconfig.cc object.cc rights.cc watch.cc)
# Only the agent knows of claims, and an embedded build has a minute.
if(NOT MAINSTAY_EMBEDDED)
  list(PREPEND sources claim.cc)
endif()
mainstay_library(NAME kube SOURCES ${sources} DEPS mainstay::net mainstay::base mainstay_dep_openssl PRIVATE_DEPS mainstay_dep_yaml)
