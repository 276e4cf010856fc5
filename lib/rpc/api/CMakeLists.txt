mainstay_library(NAME rpc_api SOURCES address.cc admin_command.cc agent_interface.cc rights.cc DEPS mainstay::base mainstay::election)
