# Not under sanitizers: the consumer is built without them.
if(NOT MAINSTAY_SANITIZE)
  add_test(NAME install COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/install_test.py --build ${PROJECT_BINARY_DIR}
    --compiler ${CMAKE_CXX_COMPILER} InstallTest)
  set_tests_properties(install PROPERTIES LABELS install TIMEOUT 300 RUN_SERIAL ON)
  # Compiles the library again, in another project.
  add_test(NAME install_fetch_content COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/install_test.py --build ${PROJECT_BINARY_DIR}
    --compiler ${CMAKE_CXX_COMPILER} FetchContentTest)
  set_tests_properties(install_fetch_content PROPERTIES LABELS install TIMEOUT 600 RUN_SERIAL ON)
endif()
