mainstay_library(HEADER_ONLY NAME shim_wire)
