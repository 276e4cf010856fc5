add_subdirectory(text)
mainstay_library(NAME erlang SOURCES client.cc cookie.cc epmd.cc link.cc session.cc stream.cc
  DEPS mainstay::erlang_text mainstay::base PRIVATE_DEPS mainstay_dep_ei)
