# RabbitMQ, but for the agent beside a node (agent/rabbitmq). It is no Engine: it has no primary.
add_subdirectory(erlang)
add_subdirectory(amqp)
add_subdirectory(conf)
add_subdirectory(control)
add_subdirectory(definitions)
add_subdirectory(probe)
add_subdirectory(metrics)
add_subdirectory(cluster)
