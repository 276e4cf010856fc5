# A real API server, a real cluster of three nodes, and the images that go into it. `./dev test kube` runs them; status 3 of a test
# is "this machine cannot", with the reason in its output (no root, no Go, no cgroups: docs/TESTBED.md).
# Label api: needs no nodes (`./dev test api`).
function(mainstay_kube_test name timeout program)
  add_test(NAME kube_${name} COMMAND /usr/bin/python3 ${program})
  set_tests_properties(kube_${name} PROPERTIES TIMEOUT ${timeout} LABELS "kube;${ARGN}" RUN_SERIAL ON SKIP_RETURN_CODE 3
    ENVIRONMENT "MAINSTAY_BUILD=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
endfunction()

mainstay_kube_test(apiserver 120 ${CMAKE_CURRENT_SOURCE_DIR}/test_apiserver.py api)
if(MAINSTAY_AGENT AND MAINSTAY_RPC)
  mainstay_kube_test(image 120 ${CMAKE_SOURCE_DIR}/image/test_image.py)
  mainstay_kube_test(bed 290 ${CMAKE_CURRENT_SOURCE_DIR}/test_bed.py)
  mainstay_kube_test(rights 600 ${CMAKE_CURRENT_SOURCE_DIR}/test_rights.py api)
  mainstay_kube_test(faults 900 ${CMAKE_CURRENT_SOURCE_DIR}/test_faults.py api)
  mainstay_kube_test(copy 300 ${CMAKE_CURRENT_SOURCE_DIR}/test_copy.py api)
  mainstay_kube_test(tokens 200 ${CMAKE_CURRENT_SOURCE_DIR}/test_tokens.py api)
  mainstay_kube_test(slices 290 ${CMAKE_CURRENT_SOURCE_DIR}/test_slices.py api)
endif()
foreach(library elector)  # libraries of their own below this one
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${library}/CMakeLists.txt)
    add_subdirectory(${library})
  endif()
endforeach()
