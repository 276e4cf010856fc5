# The locks in Kubernetes need Boost and OpenSSL: a library of their own, so that mainstay::lease stays small.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
mainstay_library(NAME lease_kube SOURCES ${sources} DEPS mainstay::lease mainstay::kube mainstay::election mainstay::base)
