# Not under sanitizers: the consumer is built without them.
if(NOT MAINSTAY_SANITIZE)
  mainstay_script_test(NAME install COMMAND install_test.py --build ${PROJECT_BINARY_DIR} --compiler ${CMAKE_CXX_COMPILER} InstallTest -v
    LABELS tidy TIMEOUT 300 ALONE)
  # Compiles the library again, in another project.
  mainstay_script_test(NAME install_fetch_content COMMAND install_test.py --build ${PROJECT_BINARY_DIR} FetchContentTest -v LABELS long TIMEOUT 600 ALONE)
endif()
