mainstay_script_test(NAME unit_harness COMMAND test_harness.py -v LABELS unit TIMEOUT 60)
