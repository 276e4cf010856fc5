// What strangers and people hand to the agent: YAML configurations, HTTP targets, peers' messages, names in
// certificates. Also used by the replay test.
#ifndef MAINSTAY_TEST_FUZZ_INPUTS_FUZZ_H_
#define MAINSTAY_TEST_FUZZ_INPUTS_FUZZ_H_

#include <cstdio>
#include <cstdlib>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "agent/config/config.h"
#include "agent/config/queries.h"
#include "lib/http/server.h"
#include "lib/metrics/metrics.h"
#include "lib/metrics/scraper.h"
#include "lib/rpc/api/address.h"
#include "lib/rpc/api/rights.h"
#include "lib/rpc/wire/convert.h"
#include "mainstay/v1/config.pb.h"

namespace mainstay {

inline void InputsFuzzFail(const char* what, const std::string& input) {
  fprintf(stderr, "inputs fuzz: %s: %s\n", what, input.c_str());
  abort();
}

// Neither an exception nor a configuration that prints as something else than it is.
inline void FuzzYaml(const std::string& text) {
  const agent::LoadedConfig c = agent::LoadConfigText(text, "fuzz", {}, nullptr);
  for (const auto& p : c.problems) {
    if (p.ToString().size() > 8192) InputsFuzzFail("a problem of more than 8 KiB", text);
  }
  if (!c.ok()) return;
  const agent::LoadedConfig again =
      agent::LoadConfigText(agent::PrintConfig(c.config, &c.origin), "again", {}, nullptr);
  if (!again.ok() || !agent::Compare(c.config, again.config).empty())
    InputsFuzzFail("printed, it reads back differently", text);
}

// A file of own queries: no exception, no name that spoils an answer; and the two headers of a scrape.
inline void FuzzQueries(const std::string& text) {
  const agent::LoadedQueries q = agent::LoadQueriesText(text, "fuzz", "x_");
  if (q.problems.size() > 21 || !engine::postgres::CheckQueries(q.queries).ok())
    InputsFuzzFail("queries with problems are used", text);
  for (const auto& problem : q.problems) {
    if (problem.size() > 1024) InputsFuzzFail("a problem of more than 1 KiB", text);
  }
  for (const auto& query : q.queries) {
    if (query.sql.empty() || query.sql.size() > engine::postgres::kMaxQueryBytes)
      InputsFuzzFail("no statement", text);
    for (const auto& column : query.columns) {
      const bool label = column.use == engine::postgres::QueryUse::kLabel;
      if (column.use == engine::postgres::QueryUse::kDiscard) continue;
      if (!(label ? engine::postgres::IsLabelName(column.name) : engine::postgres::IsMetricName(column.name)))
        InputsFuzzFail("a name that is none", text);
    }
    (void)engine::postgres::Includes(query.versions, 150004);
  }
  (void)engine::postgres::ParseGoDuration(text);
  (void)engine::postgres::ParseNumbers(text);
  const MonoTime now = MonoTime::FromNanos(1'000'000'000);
  const MonoTime deadline = metrics::ScrapeDeadline(text, now, std::chrono::milliseconds(850));
  if (deadline < now || deadline > now + std::chrono::milliseconds(850))
    InputsFuzzFail("a deadline out of bounds", text);
}

inline void FuzzTarget(const std::string& text) {
  (void)metrics::ContentType(metrics::Negotiate(text));  // of the Accept header
  const auto request = http::ParseTarget(text);
  if (!request) return;
  if (request->path.empty() || request->path[0] != '/' || request->query.size() > 32)
    InputsFuzzFail("a bad request got through", text);
  for (char c : request->path) {
    if (static_cast<unsigned char>(c) < 0x20) InputsFuzzFail("a control character got through", text);
  }
}

template <typename Message, typename Back>
void FuzzMessage(const std::string& bytes, Back back) {
  Message in;
  if (!in.ParseFromString(bytes)) return;
  const auto plain = rpc::FromProto(in);
  if (!plain.ok()) {
    if (plain.status().code() != absl::StatusCode::kInvalidArgument ||
        plain.status().message().size() > 2048) {
      InputsFuzzFail("a strange error", plain.status().ToString());
    }
    return;
  }
  Message out;
  back(*plain, &out);
  const auto again = rpc::FromProto(out);
  if (!again.ok()) InputsFuzzFail("what was taken in cannot be sent on", in.DebugString());
}

inline void FuzzConvert(const std::string& bytes) {
  FuzzMessage<v1::PeerReport>(bytes, [](const auto& p, auto* m) { rpc::ToProto(p, "c", m); });
  FuzzMessage<v1::FreezeRequest>(bytes, [](const auto& p, auto* m) { rpc::ToProto(p, "c", m); });
  FuzzMessage<v1::FreezeReply>(bytes, [](const auto& p, auto* m) { rpc::ToProto(p, m); });
  FuzzMessage<v1::PromiseRequest>(bytes, [](const auto& p, auto* m) { rpc::ToProto(p, "c", m); });
  FuzzMessage<v1::PromiseReply>(bytes, [](const auto& p, auto* m) { rpc::ToProto(p, m); });
  v1::RequestMeta meta;
  if (meta.ParseFromString(bytes)) rpc::CheckMeta(meta).IgnoreError();
  (void)rpc::CheckListenAddress(bytes);
}

// The names of a certificate, one a line: the common name, then URIs and, what has no scheme, DNS names.
// Nobody is anything in a cluster that no name of his gives him.
inline void FuzzIdentity(const std::string& text) {
  rpc::CertificateNames names;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const bool first = line.data() == text.data();
    if (first) names.common_name = std::string(line);
    if (!first) (absl::StrContains(line, "://") ? names.uris : names.dns).emplace_back(line);
  }
  bool all_clusters = false, here = false;
  for (const rpc::Identity& i : rpc::Identities(names)) {
    if (i.role == rpc::Role::kNone || i.cluster.empty()) InputsFuzzFail("an identity of nothing", text);
    if (!names.uris.empty() && !(rpc::ParseIdentity(rpc::ToUri(i)) == i) && names.dns.empty())
      InputsFuzzFail("written again, it is another identity", text);
    all_clusters |= i.cluster == "*";
    here |= i.cluster == "*" || i.cluster == "pg";
  }
  if ((rpc::Identify(names, "pg", "").role != rpc::Role::kNone) != here)
    InputsFuzzFail("a role that no name gives", text);
  const rpc::Caller at_coordinator = rpc::Identify(names, "", "");
  if ((at_coordinator.role != rpc::Role::kNone) != all_clusters)
    InputsFuzzFail("a role at the coordinator that no name gives", text);
  if (at_coordinator.problem.empty() != all_clusters || at_coordinator.name.size() > 128)
    InputsFuzzFail("nobody, and no word why", text);
}

}  // namespace mainstay

#endif  // MAINSTAY_TEST_FUZZ_INPUTS_FUZZ_H_
