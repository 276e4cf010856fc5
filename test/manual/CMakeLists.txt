# The manual's site, which needs no program of this build.
if(MAINSTAY_AGENT AND MAINSTAY_RPC AND NOT MAINSTAY_SANITIZE)
  mainstay_script_test(NAME manual_site COMMAND test_site.py -v LABELS tidy TIMEOUT 600)
  mainstay_script_test(NAME manual_browser COMMAND test_browser.py -v LABELS long TIMEOUT 600)
endif()
