# Not under sanitizers: the consumer is built without them.
if(NOT MAINSTAY_SANITIZE)
  mainstay_script_test(NAME install COMMAND install_test.py --build ${PROJECT_BINARY_DIR} --compiler ${CMAKE_CXX_COMPILER} InstallTest -v
    LABELS tidy TIMEOUT 300)
endif()
if(MAINSTAY_AGENT AND NOT MAINSTAY_SANITIZE)
  mainstay_script_test(NAME install_ways COMMAND test_ways.py Package Configured -v LABELS tidy TIMEOUT 300)
  mainstay_script_test(NAME install_fetch_content COMMAND test_ways.py Compiled -v LABELS long TIMEOUT 900)
  mainstay_script_test(NAME install_conda COMMAND test_conda.py -v LABELS long TIMEOUT 1800)
  mainstay_script_test(NAME install_worker COMMAND test_worker.py -v LABELS api TIMEOUT 900)
endif()
