# What happened, as data, and what it means: without librabbitmq, for unit tests, fuzzing and callers that only evaluate results.
mainstay_library(NAME amqp_text SOURCES round.cc verdict.cc DEPS mainstay::base)
mainstay_library(NAME amqp SOURCES connect.cc connection.cc events.cc library_types.cc login.cc probe.cc table.cc tls.cc
  DEPS mainstay::amqp_text mainstay::base PRIVATE_DEPS mainstay_dep_amqp mainstay_dep_openssl)
