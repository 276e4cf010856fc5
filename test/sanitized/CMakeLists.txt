# The agent of the preset `asan-agent`, which the part `sanitized` builds first.
if(MAINSTAY_AGENT AND MAINSTAY_RPC AND NOT MAINSTAY_SANITIZE)
  mainstay_script_test(NAME sanitized_agent COMMAND test_agent.py -v LABELS sanitized TIMEOUT 1500)
endif()
