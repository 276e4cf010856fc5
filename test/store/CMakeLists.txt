if(MAINSTAY_AGENT)
  mainstay_test(NAME conformance_objects SOURCES conformance_test.cc DEPS mainstay::store mainstay_dep_openssl LABELS conformance threads TIMEOUT 300)
  mainstay_test(NAME conformance_storage_faults SOURCES faults_test.cc login_test.cc DEPS mainstay::store mainstay_dep_openssl LABELS conformance threads TIMEOUT 300)
  mainstay_test(NAME conformance_storage_requests SOURCES listing_test.cc route_test.cc DEPS mainstay::store mainstay_dep_openssl
    LABELS conformance threads TIMEOUT 300)
  # The same on servers that others wrote, from conda-forge and npm. A test for each, so that one that cannot be had counts as skipped.
  foreach(storage minio garage azurite)
    mainstay_script_test(NAME conformance_${storage} COMMAND test_real_storages.py ${storage} LABELS storages TIMEOUT 600)
    set_tests_properties(conformance_${storage} PROPERTIES WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  endforeach()
endif()
