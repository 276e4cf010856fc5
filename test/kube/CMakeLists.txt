# A real API server (label api), and a real cluster of three nodes with the images that go into it (label pods). A test that this machine
# cannot run says why: no root, no Go, no cgroups (docs/TESTBED.md).
mainstay_script_test(NAME kube_apiserver COMMAND test_apiserver.py -v LABELS api TIMEOUT 120)
if(MAINSTAY_AGENT AND MAINSTAY_RPC)
  mainstay_script_test(NAME kube_image COMMAND ${PROJECT_SOURCE_DIR}/image/test_image.py -v LABELS pods TIMEOUT 120)
  mainstay_script_test(NAME kube_bed COMMAND test_bed.py LABELS pods TIMEOUT 290)
  mainstay_script_test(NAME kube_rights COMMAND test_rights.py -v LABELS api TIMEOUT 600)
  mainstay_script_test(NAME kube_faults COMMAND test_faults.py -v LABELS api TIMEOUT 900)
  mainstay_script_test(NAME kube_copy COMMAND test_copy.py -v LABELS api TIMEOUT 300)
  mainstay_script_test(NAME kube_tokens COMMAND test_tokens.py -v LABELS api TIMEOUT 200)
  mainstay_script_test(NAME kube_slices COMMAND test_slices.py -v LABELS api TIMEOUT 290)
endif()
foreach(library elector)  # libraries of their own below this one
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${library}/CMakeLists.txt)
    add_subdirectory(${library})
  endif()
endforeach()
