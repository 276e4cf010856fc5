# The counters and histograms that the agent keeps about itself.
mainstay_library(NAME agent_instruments SOURCES agent_instruments.cc DEPS mainstay::metrics mainstay::base)
