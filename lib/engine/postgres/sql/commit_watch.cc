#include "lib/engine/postgres/sql/commit_watch.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/strings.h"

namespace mainstay::engine::postgres {
namespace {

// The number in "ANY 2 (...)", "FIRST 2 (...)" or "2 (...)". A plain list needs one standby.
int StandbysNeeded(absl::string_view names) {
  if (names.empty()) return 0;
  const size_t list = names.find('('), digit = names.find_first_of("0123456789");
  int needed = 0;
  const bool counted = list != absl::string_view::npos && digit < list &&
                       absl::SimpleAtoi(names.substr(digit, list - digit), &needed);
  return counted ? needed : 1;
}

std::string WhyCommitsWait(const CommitFacts& facts, const std::vector<Details::Replica>& replicas,
                           int needed) {
  std::vector<std::string> named, others;
  for (const Details::Replica& r : replicas) {
    if (r.sync || r.state == "streaming") (r.sync ? named : others).push_back(r.name);
  }
  const std::string begin =
      absl::StrCat("Commits wait: synchronous_standby_names = '", Cut(facts.sync_names, 300), "' needs ",
                   needed, needed == 1 ? " standby" : " standbys", " to confirm each, but ");
  if (static_cast<int>(named.size()) >= needed) {
    return absl::StrCat(begin, "those that stream (", absl::StrJoin(named, ", "),
                        facts.remote_apply ? ") do not replay" : ") do not flush",
                        " the WAL in time. Check their volumes, their network and their logs");
  }
  return absl::StrCat(
      begin, named.empty() ? "none" : absl::StrCat("only ", absl::StrJoin(named, ", ")),
      " of those it names is streaming",
      others.empty() ? ""
                     : absl::StrCat(" (streaming under another name: ", absl::StrJoin(others, ", "), ")"),
      ". Bring a standby back; `mainstay why` tells what the election waits for");
}

}  // namespace

std::string CommitWatch::Observe(const CommitFacts& facts, const std::vector<Details::Replica>& replicas,
                                 MonoTime now) {
  const int needed = StandbysNeeded(facts.sync_names);
  const auto has_confirmed = [&](const Details::Replica& r) {
    return r.sync && (facts.remote_apply ? r.replayed : r.flushed) >= unconfirmed_->position;
  };
  if (!unconfirmed_.has_value() || std::count_if(replicas.begin(), replicas.end(), has_confirmed) >= needed) {
    unconfirmed_ = Mark{facts.flushed, now};
    return "";
  }
  return now - unconfirmed_->since < kLongestWait ? "" : WhyCommitsWait(facts, replicas, needed);
}

}  // namespace mainstay::engine::postgres
