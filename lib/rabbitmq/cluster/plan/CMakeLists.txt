# What is done about a cluster of RabbitMQ: pure, without I/O, for unit tests, the simulation and fuzzing.
mainstay_library(NAME rabbitmq_cluster_plan SOURCES facts.cc findings.cc member.cc cluster_plan.cc plan.cc plan_admin.cc plan_bootstrap.cc plan_members.cc
  plan_partition.cc plan_queues.cc plan_removal.cc plan_restart.cc plan_tls.cc DEPS mainstay::base)
