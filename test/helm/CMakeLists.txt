# The charts: rendered by every Helm that is here, and installed into a real API server (no nodes: objects only). Without Helm, or
# without an API server, the tests say so and are skipped. Real pods: test/cluster.
if(MAINSTAY_SANITIZE)
  return()
endif()
foreach(name render backups alerts names redis rabbitmq coordinator server versions volumes released)
  add_test(NAME helm_${name} COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(helm_${name} PROPERTIES LABELS helm TIMEOUT 280 SKIP_RETURN_CODE 3
    ENVIRONMENT "MAINSTAY_BUILD=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
endforeach()
