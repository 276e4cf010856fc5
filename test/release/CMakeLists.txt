# `./dev release` against a real registry, and installs from there on the test bed. All make their package from build/release.
if(MAINSTAY_SANITIZE OR NOT MAINSTAY_AGENT OR NOT MAINSTAY_RPC)
  return()
endif()
mainstay_script_test(NAME publish_registry COMMAND test_release.py -v LABELS publish TIMEOUT 900)
mainstay_script_test(NAME publish_pods COMMAND test_install.py -v LABELS publish TIMEOUT 1200)
mainstay_script_test(NAME tutorial COMMAND test_tutorial.py -v LABELS tutorial TIMEOUT 1200)
