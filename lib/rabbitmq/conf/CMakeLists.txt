# What a node is started with.
mainstay_library(NAME rabbitmq_conf SOURCES client_tls.cc conf.cc distribution.cc settings_guard.cc DEPS mainstay::settings mainstay::base)
