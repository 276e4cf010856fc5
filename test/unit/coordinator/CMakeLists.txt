mainstay_test(NAME unit_coordinator SOURCES fleet_test.cc following_test.cc plan_backup_test.cc plan_test.cc plan_text_test.cc same_name_test.cc upgrade_test.cc DEPS
                  mainstay::coordinator_logic LABELS unit)
    mainstay_test(NAME unit_coordinator_role SOURCES agent_tls_test.cc backup_reader_test.cc config_test.cc dry_run_test.cc finder_test.cc kube_tokens_test.cc lock_document_test.cc plan_record_test.cc pod_finder_test.cc DEPS
                      mainstay::coordinator LABELS unit)
