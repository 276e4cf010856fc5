add_subdirectory(wire)
mainstay_library(NAME shim SOURCES connection.cc client.cc tool_call.cc fence_link.cc log_link.cc open_files.cc DEPS mainstay::shim_wire mainstay::base absl::status absl::statusor absl::strings
              PRIVATE_DEPS absl::cord)
