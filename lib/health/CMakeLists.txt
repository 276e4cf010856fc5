mainstay_library(NAME health SOURCES storage.cc tracker.cc DEPS mainstay::election mainstay::base)
