mainstay_test(NAME unit_rabbitmq_control SOURCES control_test.cc parse_test.cc queues_test.cc recorded_test.cc traits_test.cc
  DEPS mainstay::rabbitmq_control LABELS unit)
mainstay_test(NAME unit_rabbitmq_conf SOURCES conf_test.cc settings_guard_test.cc DEPS mainstay::rabbitmq_conf LABELS unit)
mainstay_test(NAME unit_rabbitmq_probe SOURCES probe_metrics_test.cc probe_state_test.cc inspection_test.cc DEPS mainstay::rabbitmq_probe LABELS unit)
mainstay_test(NAME unit_rabbitmq_relay SOURCES relay_test.cc DEPS mainstay::rabbitmq_relay LABELS unit threads)
