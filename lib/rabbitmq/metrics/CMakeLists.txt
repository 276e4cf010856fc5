# The broker's own metrics, handed on.
mainstay_library(NAME rabbitmq_relay SOURCES detail_pages.cc relay.cc
  DEPS mainstay::http mainstay::metrics mainstay::base)
