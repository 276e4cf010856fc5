# A program written against the headers that were installed before names changed (mainstay::{base,election,lease}): it must go on
# compiling as it is. The old names are deprecated, which is no error here.
add_library(compat_former_names OBJECT former_names.cc)
target_link_libraries(compat_former_names PRIVATE mainstay::lease mainstay_flags)
target_compile_options(compat_former_names PRIVATE -Wno-deprecated-declarations)
# state_fields.cc also runs, as a part of unit_election.

if(MAINSTAY_AGENT AND MAINSTAY_RPC AND NOT MAINSTAY_SANITIZE)
  add_test(NAME compat_released_configs COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_released_configs.py)
  set_tests_properties(compat_released_configs PROPERTIES LABELS integration TIMEOUT 120
    ENVIRONMENT "MAINSTAY_BUILD=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
  add_test(NAME compat_released_data COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_released_data.py)
  set_tests_properties(compat_released_data PROPERTIES LABELS integration TIMEOUT 300
    ENVIRONMENT "MAINSTAY_BUILD=${CMAKE_BINARY_DIR};MAINSTAY_TEST_LOGS=${CMAKE_BINARY_DIR}/integration-logs;PYTHONDONTWRITEBYTECODE=1")
endif()
