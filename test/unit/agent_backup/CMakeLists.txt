if(NOT MAINSTAY_AGENT)
  return()
endif()
mainstay_test(NAME unit_agent_backup SOURCES archive_health_test.cc archive_view_test.cc backup_source_test.cc dump_health_test.cc scheduled_job_test.cc tablespace_watch_test.cc worker_test.cc DEPS mainstay::agent_backup mainstay::backup_verbs LABELS unit)
