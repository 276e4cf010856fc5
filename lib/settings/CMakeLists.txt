# The fallback to the last working settings, for every server.
mainstay_library(NAME settings SOURCES working_settings.cc DEPS mainstay::base)
