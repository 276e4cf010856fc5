mainstay_library(NAME http
  SOURCES connection.cc gzip.cc listen.cc request_reader.cc server.cc target.cc tls_transport.cc transport.cc
  DEPS mainstay::base mainstay_dep_boost mainstay_dep_openssl PRIVATE_DEPS mainstay_dep_zlib)
