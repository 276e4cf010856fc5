# A program written against the headers that were installed before names changed (mainstay::{base,election,lease}): it must go on
# compiling as it is. The old names are deprecated, which is no error here.
add_library(compat_former_names OBJECT former_names.cc)
target_link_libraries(compat_former_names PRIVATE mainstay::lease mainstay_flags)
target_compile_options(compat_former_names PRIVATE -Wno-deprecated-declarations)
# state_fields.cc also runs, as a part of unit_election.

if(MAINSTAY_AGENT AND MAINSTAY_RPC AND NOT MAINSTAY_SANITIZE)
  mainstay_script_test(NAME compat_released_configs COMMAND test_released_configs.py -v LABELS servers TIMEOUT 120)
  mainstay_script_test(NAME compat_released_data COMMAND test_released_data.py -v LABELS servers TIMEOUT 300)
endif()
