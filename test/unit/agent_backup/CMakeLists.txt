if(NOT MAINSTAY_AGENT)
  return()
endif()
mainstay_test(NAME unit_agent_backup SOURCES archive_view_test.cc backup_source_test.cc worker_test.cc DEPS mainstay::agent_backup mainstay::backup_verbs LABELS unit)
