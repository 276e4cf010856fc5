if(MAINSTAY_AGENT)
  mainstay_test(NAME conformance_objects SOURCES conformance_test.cc DEPS mainstay::store mainstay_dep_openssl LABELS conformance threads TIMEOUT 300)
  mainstay_test(NAME conformance_storage_faults SOURCES faults_test.cc login_test.cc DEPS mainstay::store mainstay_dep_openssl LABELS conformance threads TIMEOUT 300)
  mainstay_test(NAME conformance_storage_requests SOURCES listing_test.cc route_test.cc DEPS mainstay::store mainstay_dep_openssl
    LABELS conformance threads TIMEOUT 300)
  # The same on servers that others wrote, from conda-forge and npm. A test for each, so that one that cannot be had counts as skipped.
  foreach(storage minio garage azurite)
    add_test(NAME conformance_${storage} COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_real_storages.py ${storage}
      WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
    set_tests_properties(conformance_${storage} PROPERTIES TIMEOUT 600 LABELS storages SKIP_RETURN_CODE 3
      ENVIRONMENT "MAINSTAY_BUILD=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
  endforeach()
endif()
