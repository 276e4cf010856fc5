# What a node is started with.
mainstay_library(NAME rabbitmq_conf SOURCES conf.cc settings_guard.cc DEPS mainstay::settings mainstay::base)
