mainstay_library(NAME age SOURCES age.cc age_header.cc age_keys.cc DEPS mainstay::base PRIVATE_DEPS mainstay_dep_openssl)
