# The table of metrics collectors, and custom queries.
mainstay_library(NAME engine_postgres_metrics
  SOURCES metrics_databases.cc metrics_queries.cc metrics_server.cc metrics_table.cc metrics_tables.cc
  DEPS mainstay::base)
