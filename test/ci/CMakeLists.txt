# The runner of `./dev test` itself, and that its lists leave out no test of this build.
if(MAINSTAY_AGENT AND MAINSTAY_RPC AND NOT MAINSTAY_SANITIZE)
  mainstay_script_test(NAME tidy_ci COMMAND test_ci.py -v LABELS tidy TIMEOUT 120)
  mainstay_script_test(NAME tidy_ci_runner COMMAND test_runner.py -v LABELS tidy TIMEOUT 120)
  mainstay_script_test(NAME tidy_ci_schedule COMMAND test_schedule.py -v LABELS tidy TIMEOUT 120)
  mainstay_script_test(NAME tidy_ci_budget COMMAND test_budget.py -v LABELS tidy TIMEOUT 120)
  mainstay_script_test(NAME tidy_ci_plan COMMAND test_plan.py -v LABELS tidy TIMEOUT 120)
endif()
