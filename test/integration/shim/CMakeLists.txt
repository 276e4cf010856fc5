# The real binary is static and counts its pages: it is tested as it ships, not under sanitizers (its parsing is, in test/unit/shim).
if(MAINSTAY_SANITIZE)
  return()
endif()
add_executable(shim_storm storm.cc)
target_link_libraries(shim_storm PRIVATE mainstay_flags)

mainstay_script_test(NAME integration_shim COMMAND shim_test.py $<TARGET_FILE:mainstay-shim> $<TARGET_FILE:shim_storm> -v LABELS servers TIMEOUT 240)
mainstay_test(NAME integration_shim_client SOURCES client_test.cc DEPS mainstay::shim LABELS servers)
target_compile_definitions(integration_shim_client PRIVATE MAINSTAY_SHIM="$<TARGET_FILE:mainstay-shim>" MAINSTAY_STORM="$<TARGET_FILE:shim_storm>")
add_dependencies(integration_shim_client mainstay-shim shim_storm)
