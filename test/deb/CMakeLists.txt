# The Debian package, which is made from the release build.
if(NOT MAINSTAY_AGENT OR NOT MAINSTAY_RPC)
  return()
endif()
mainstay_script_test(NAME deb_contents COMMAND test_contents.py -v LABELS deb TIMEOUT 600)
mainstay_script_test(NAME deb_installed COMMAND test_installed.py -v LABELS deb TIMEOUT 2400 ALONE)
mainstay_script_test(NAME deb_installed_13 COMMAND test_installed.py -v LABELS deb TIMEOUT 2400 ALONE)
set_property(TEST deb_installed_13 APPEND PROPERTY ENVIRONMENT MAINSTAY_DEBIAN=debian13)
# FirstRun.test_tests gets its line here, and a row in test/ci/suites.txt, once it has passed.
mainstay_script_test(NAME first_demo COMMAND test_first_run.py -v FirstRun.test_demo LABELS debian13 TIMEOUT 2200 ALONE)
