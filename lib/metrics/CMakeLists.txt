mainstay_library(NAME metrics SOURCES collector.cc instruments.cc metrics.cc scraper.cc
  FAST DEPS mainstay::base mainstay_dep_prometheus Threads::Threads)
