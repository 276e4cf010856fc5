# The coordinator's web page (HTML, styles and scripts, compiled in) and its JSON API. No dependency on gRPC.
include(MainstayEmbed)
mainstay_embed(OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/files.cc
  FILES web/index.html web/style.css web/detail.css web/icon.svg web/app.js web/dom.js web/net.js web/list.js web/detail.js web/topology.js web/timeline.js web/actions.js)
mainstay_library(NAME page SOURCES access.cc page.cc wire.cc ${CMAKE_CURRENT_BINARY_DIR}/files.cc
  DEPS mainstay::http mainstay::coordinator_logic mainstay::rpc_wire PRIVATE_DEPS mainstay::certs)
