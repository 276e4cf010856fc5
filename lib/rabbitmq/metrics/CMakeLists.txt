# Relays the broker's own metrics.
mainstay_library(NAME rabbitmq_relay SOURCES detail_pages.cc relay.cc
  DEPS mainstay::http mainstay::net mainstay::metrics mainstay::base)
