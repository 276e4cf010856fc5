mainstay_test(NAME unit_base
  SOURCES backoff_test.cc bucket_test.cc file_test.cc json_test.cc log_test.cc misc_test.cc plain_text_test.cc scheduled_time_test.cc secrets_test.cc thread_test.cc time_test.cc unknown_data_test.cc
  DEPS mainstay::base LABELS unit threads)
