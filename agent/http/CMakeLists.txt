# The agent's API servers: HTTP with its probes, metrics and Patroni's endpoints, and gRPC.
mainstay_library(NAME agent_http
  SOURCES api_servers.cc access.cc call_audit.cc changes.cc metrics_page.cc health_checks.cc audit_tail.cc router.cc routes.cc status_pages.cc changes_scheduled.cc metrics_docs.cc view_metrics.cc sentence_metrics.cc settings_reader.cc
  DEPS mainstay::agent_patroni mainstay::agent_config mainstay::audit mainstay::metrics mainstay::agent_instruments mainstay::http mainstay::rpc PRIVATE_DEPS mainstay::certs mainstay::engine mainstay::net)
