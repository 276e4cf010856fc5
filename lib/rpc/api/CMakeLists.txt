mainstay_library(NAME rpc_api SOURCES address.cc admin_command.cc agent_interface.cc rights.cc verb_table.cc DEPS mainstay::base mainstay::election)
