# The broker's health and metrics: pure, for unit tests.
mainstay_library(NAME rabbitmq_probe SOURCES probe_metrics.cc probe_state.cc
  DEPS mainstay::rabbitmq_control mainstay::amqp_text mainstay::metrics mainstay::base)
# The broker's own metrics, handed on.
mainstay_library(NAME rabbitmq_relay SOURCES detail_pages.cc relay.cc
  DEPS mainstay::http mainstay::metrics mainstay::base)
