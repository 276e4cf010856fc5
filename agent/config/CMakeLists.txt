# The agent's and the coordinator's configuration: loading, validation and printing.
mainstay_library(NAME agent_config UNITY 24
  SOURCES allow_list.cc config.cc accepted.cc accepted_places.cc address_list.cc check.cc check_backup.cc check_http.cc convert.cc coordinator.cc config_warnings.cc file.cc metrics.cc print.cc queries.cc scalar.cc section_postgres.cc section_rabbitmq.cc section_redis.cc shared.cc source.cc text.cc volumes.cc watch.cc yaml.cc no_backups.cc
  DEPS mainstay::audit mainstay::base mainstay::election mainstay::engine mainstay::engine_postgres_conf mainstay::engine_postgres_metrics mainstay::engine_redis_conf mainstay::rabbitmq_conf mainstay::rpc_api mainstay::proto mainstay::age mainstay::store absl::time PRIVATE_DEPS mainstay::yaml_document mainstay_dep_yaml)
