# Without libei and sockets' far ends: terms, their bytes and those of the protocols; for unit tests, sanitizers and fuzzing.
mainstay_library(NAME erlang_text SOURCES codec.cc protocol.cc term.cc DEPS mainstay::base)
