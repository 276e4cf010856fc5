// Reads the file of custom SQL queries for /metrics (docs/METRICS.md),
// in the format of CloudNativePG and postgres_exporter:
//
//   pg_orders:
//     query: "SELECT status, count(*) AS n FROM public.orders GROUP BY 1"
//     target_databases: ["app"]
//     metrics:
//       - status: {usage: LABEL, description: "Status of the order"}
//       - n: {usage: GAUGE, description: "Orders"}
//
// Reports all problems at once, each with its line. A query with a problem is left out; the others are used.
// Blocks on the disk.
#ifndef MAINSTAY_AGENT_CONFIG_QUERIES_H_
#define MAINSTAY_AGENT_CONFIG_QUERIES_H_

#include <string>
#include <vector>

#include "lib/engine/postgres/metrics/metrics_queries.h"

namespace mainstay::agent {

struct LoadedQueries {
  std::vector<engine::postgres::UserQuery> queries;  // those without a problem
  std::vector<std::string> problems;                 // "queries.yaml:3: pg_orders has no query; ..."
  bool ok() const { return problems.empty(); }
};

LoadedQueries LoadQueries(const std::string& file, const std::string& prefix);
// Like LoadQueries, from text; `name` is the file name shown in problems.
LoadedQueries LoadQueriesText(const std::string& text, const std::string& name, const std::string& prefix);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_QUERIES_H_
