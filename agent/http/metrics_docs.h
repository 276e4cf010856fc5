// `mainstay metrics docs`: generates the tables of docs/METRICS.md from the code that serves /metrics.
#ifndef MAINSTAY_AGENT_HTTP_METRICS_DOCS_H_
#define MAINSTAY_AGENT_HTTP_METRICS_DOCS_H_

#include <string>

namespace mainstay::agent {

// Tables of all families, in Markdown.
std::string MetricsDocs();

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_METRICS_DOCS_H_
