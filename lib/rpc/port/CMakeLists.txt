mainstay_library(NAME rpc_port SOURCES address.cc admin_command.cc port.cc rights.cc DEPS mainstay::base mainstay::election)
