# The broker's health and metrics: pure, for unit tests.
mainstay_library(NAME rabbitmq_probe SOURCES probe_metrics.cc probe_state.cc inspection_notes.cc
  DEPS mainstay::rabbitmq_control mainstay::amqp_text mainstay::metrics mainstay::base)
