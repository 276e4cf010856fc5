# `mainstay convert`. Its samples are the corpus of its fuzzer.
if(MAINSTAY_SANITIZE OR NOT MAINSTAY_AGENT OR NOT MAINSTAY_RPC)
  return()
endif()
mainstay_script_test(NAME convert_values COMMAND test_values.py -v LABELS unit TIMEOUT 120)
mainstay_script_test(NAME convert_report COMMAND test_report.py -v LABELS unit TIMEOUT 120)
mainstay_script_test(NAME convert_schemas COMMAND test_charts.py -v Schemas LABELS unit TIMEOUT 120)
mainstay_script_test(NAME convert_installed COMMAND test_charts.py -v Installed LABELS api TIMEOUT 600)
mainstay_script_test(NAME convert_pods COMMAND test_pods.py LABELS pods TIMEOUT 900 ALONE)
