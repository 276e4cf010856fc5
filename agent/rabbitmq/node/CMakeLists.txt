# What RabbitMQ's agent knows and does of its node, without API servers, so that tests build fast.
mainstay_library(NAME rabbitmq_node SOURCES standalone_node.cc node_facts.cc node_probe.cc node.cc broker_process.cc view.cc cookie_keeper.cc
  audit_vhost.cc full_volume.cc broker_errors.cc flow_check.cc queue_check.cc transient_queues.cc minority_clients.cc storage_check.cc tls_copy.cc tls_listeners.cc broker_links.cc
  DEPS mainstay::runtime_base mainstay::agent_config mainstay::rabbitmq_cluster mainstay::rabbitmq_conf mainstay::rabbitmq_control mainstay::rabbitmq_probe
       mainstay::engine_common mainstay::health mainstay::erlang mainstay::amqp mainstay::shim mainstay::audit mainstay::metrics mainstay::rpc_api mainstay::net mainstay::base
  PRIVATE_DEPS mainstay_dep_openssl)
