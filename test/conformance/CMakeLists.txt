mainstay_test(NAME conformance_store
  SOURCES store_conformance_test.cc file_store_processes_test.cc file_store_damage_test.cc main.cc store_env.cc store_env_local.cc
  DEPS mainstay::lease LABELS conformance threads TIMEOUT 180)
if(MAINSTAY_AGENT)
  # The same on a real API server (test/kube/apiserver.py), where its programs are; otherwise skipped, with the remedy printed.
  mainstay_test(NAME conformance_kube_store
    SOURCES store_conformance_test.cc main.cc store_env.cc kube_env.cc kube_server.cc
    DEPS mainstay::lease_kube LABELS conformance api TIMEOUT 300)
  set_tests_properties(conformance_kube_store PROPERTIES SKIP_REGULAR_EXPRESSION "SKIPPED LOUDLY: no API server here")

  # Our elector and client-go's in one election.
  add_executable(kube_elector kube_elector.cc)
  target_link_libraries(kube_elector PRIVATE mainstay::lease_kube mainstay_flags)
  mainstay_script_test(NAME conformance_kube_elector COMMAND test_kube_elector.py LABELS conformance api TIMEOUT 240)
endif()
