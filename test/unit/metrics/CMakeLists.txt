mainstay_test(NAME unit_metrics SOURCES collector_test.cc instruments_test.cc metrics_test.cc DEPS mainstay::metrics mainstay::agent_instruments LABELS unit threads)
