if(NOT MAINSTAY_SANITIZE)
  mainstay_script_test(NAME tidy_toolchain COMMAND test_toolchain.py -v LABELS tidy TIMEOUT 120)
endif()

# `./dev package`. These make their own optimised builds, whichever build lists them.
if(MAINSTAY_SANITIZE OR NOT MAINSTAY_AGENT OR NOT MAINSTAY_RPC)
  return()
endif()
foreach(name package portable arm64 same_bytes)
  mainstay_script_test(NAME install_${name} COMMAND test_${name}.py -v LABELS long TIMEOUT 1800)
endforeach()
# Its first run installs another Debian, and compiles there.
mainstay_script_test(NAME install_debians COMMAND test_debians.py -v LABELS long TIMEOUT 2700)
