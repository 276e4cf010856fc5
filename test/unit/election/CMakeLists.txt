mainstay_test(NAME unit_record SOURCES record_test.cc released_test.cc DEPS mainstay::election LABELS unit)
mainstay_test(NAME unit_election SOURCES dead_node_test.cc durability_test.cc epochs_test.cc follow_test.cc handover_test.cc hung_test.cc invariants_test.cc known_logs_test.cc openings_test.cc prior_data_test.cc settings_test.cc site_token_test.cc source_test.cc takeover_test.cc term_start_test.cc upgrade_test.cc
  ../../compat/state_fields.cc DEPS mainstay::election LABELS unit)
