add_subdirectory(plan)
# Executes the decisions of plan/ on a broker and its disk, using the lock and the stored cluster plan.
mainstay_library(NAME rabbitmq_cluster SOURCES disk.cc maintainer.cc maintainer_lead.cc observer.cc replica_progress.cc
  DEPS mainstay::rabbitmq_cluster_plan mainstay::rabbitmq_conf mainstay::rabbitmq_control mainstay::erlang_text mainstay::lease mainstay::election mainstay::base)
