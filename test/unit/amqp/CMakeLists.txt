mainstay_test(NAME unit_amqp SOURCES round_test.cc probe_status_test.cc DEPS mainstay::amqp_text LABELS unit)
mainstay_test(NAME unit_amqp_probe SOURCES fake_broker.cc probe_test.cc table_test.cc DEPS mainstay::amqp mainstay_dep_amqp LABELS unit threads)
