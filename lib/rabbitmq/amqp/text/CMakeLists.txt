# What happened, as data, and what it means: without librabbitmq, for unit tests, fuzzing and callers that only evaluate results.
mainstay_library(NAME amqp_text SOURCES round.cc probe_status.cc DEPS mainstay::base)
