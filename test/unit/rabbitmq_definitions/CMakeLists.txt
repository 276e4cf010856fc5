mainstay_test(NAME unit_rabbitmq_definitions SOURCES backups_test.cc definitions_test.cc drift_test.cc initial_restore_test.cc loading_test.cc stored_backups_test.cc topology_test.cc upkeep_test.cc
  DEPS mainstay::rabbitmq_definitions LABELS unit)
