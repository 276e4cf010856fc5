# Without libei: the table of versions, the reading of answers and the calls, through whoever calls.
mainstay_library(NAME rabbitmq_control SOURCES control.cc control_queues.cc parse.cc queues.cc settings_validation.cc traits.cc evaluate.cc inspection.cc upgrade_check.cc
  DEPS mainstay::erlang_text mainstay::base)
