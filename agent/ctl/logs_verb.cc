#include "agent/ctl/logs_verb.h"

#include <algorithm>
#include <map>
#include <ostream>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "agent/ctl/admin_verbs.h"
#include "agent/ctl/cluster.h"
#include "agent/ctl/coordinator_retry.h"
#include "agent/ctl/coordinator_verbs.h"
#include "agent/ctl/output_format.h"
#include "agent/ctl/table.h"
#include "lib/base/json.h"
#include "lib/base/wall_clock.h"
#include "lib/rpc/admin_client.h"

namespace mainstay::ctl {
namespace {

constexpr Duration kFollowPause = std::chrono::seconds(1);
constexpr size_t kMaxLine = 64 * 1024;

std::string TextOf(const Json& line, const char* key) {
  const auto it = line.find(key);
  return it == line.end() || !it->is_string() ? "" : Printable(it->get<std::string>());
}

void Print(const v1::LogLine& line, const CommonFlags& common, const Program& program) {
  if (!line.problem().empty()) {
    *program.err << "mainstay logs: " << Printable(line.member())
                 << " cannot be read: " << Printable(line.problem()) << "\n";
    return;
  }
  if (IsMachineReadable(common)) {
    *program.out << (common.output == "yaml" ? "---\n" : "") << FormatMachineReadable(line.json(), common)
                 << std::flush;
    return;
  }
  const absl::StatusOr<Json> json = ParseJson(line.json(), kMaxLine);
  const int64_t ms = line.time().seconds() * 1000 + line.time().nanos() / 1000000;
  std::string text = absl::StrCat(FormatUtcMillis(ms), "  ", Printable(line.member()), "  ");
  if (json.ok() && json->is_object()) {
    absl::StrAppend(&text, TextOf(*json, "action"), " ", TextOf(*json, "stage"), ": ", TextOf(*json, "msg"));
    const auto actor = json->find("actor");
    const std::string name = actor != json->end() && actor->is_object() ? TextOf(*actor, "name") : "";
    if (!name.empty()) absl::StrAppend(&text, " (", name, ")");
  } else {
    absl::StrAppend(&text, Printable(line.json()));
  }
  *program.out << Wrap(text, 4) << "\n" << std::flush;
}

// Reads the logs directly from the agents; --follow polls each for its new lines.
class AgentLogs {
 public:
  AgentLogs(std::string member, const LogFlags& flags, const CommonFlags& common, const Program& program)
      : member_(std::move(member)), flags_(flags), common_(common), program_(program) {}

  int Go() {
    const MonoTime end = BootClock().Now() + common_.timeout;
    const Seeds seeds = FindSeeds(common_, program_);
    if (!seeds.problem.empty()) return PrintFailure(program_, "logs", kExitUsage, seeds.problem);
    const Cluster cluster =
        Discover(seeds.addresses, false, std::min<Duration>(kPatience, common_.timeout), seeds.tls);
    if (const int code = CheckAnswers("logs", cluster, seeds, common_, program_); code != kExitOk)
      return code;
    if (!member_.empty() && cluster.members.count(member_) == 0)
      return PrintFailure(program_, "logs", kExitUsage,
                          absl::StrCat(Printable(member_), " is not a member; `mainstay status` lists them"));
    for (;;) {
      std::vector<v1::LogLine> lines;
      for (const auto& [name, known] : cluster.members) {
        if (member_.empty() || member_ == name) Ask(name, known, seeds.tls, &lines);
      }
      std::stable_sort(lines.begin(), lines.end(), [](const auto& a, const auto& b) {
        return std::pair(a.time().seconds(), a.time().nanos()) <
               std::pair(b.time().seconds(), b.time().nanos());
      });
      for (const v1::LogLine& line : lines) Print(line, common_, program_);
      if (!flags_.follow || BootClock().Now() + kFollowPause >= end) return heard_ ? kExitOk : kExitFailed;
      std::this_thread::sleep_for(kFollowPause);
    }
  }

 private:
  void Ask(const std::string& name, const Cluster::MemberInfo& known,
           const std::shared_ptr<rpc::TlsFiles>& tls, std::vector<v1::LogLine>* lines) {
    const auto [next, first] = next_.try_emplace(name);
    next->second.set_lines(flags_.lines);
    const auto reply =
        known.address.empty()
            ? absl::StatusOr<v1::TailLogReply>(absl::UnavailableError("its address is not known"))
            : rpc::AdminClient(known.address, tls).TailLog(next->second, kPatience);
    if (!reply.ok()) {
      if (!first) return;
      v1::LogLine& line = lines->emplace_back();
      line.set_member(name);
      line.set_problem(std::string(reply.status().message()));
      return;
    }
    heard_ = true;
    next->second.set_boot(reply->boot());
    next->second.set_last(reply->last());
    for (const v1::AuditLine& one : reply->lines()) {
      v1::LogLine& line = lines->emplace_back();
      line.set_member(name);
      *line.mutable_time() = one.time();
      line.set_json(one.json());
    }
  }

  const std::string member_;
  const LogFlags& flags_;
  const CommonFlags& common_;
  const Program& program_;
  std::map<std::string, v1::TailLogRequest> next_;
  bool heard_ = false;
};

}  // namespace

int ShowLogs(const std::string& member, const LogFlags& flags, const CommonFlags& common,
             const Program& program) {
  if (Coordinators(common, program).empty()) return AgentLogs(member, flags, common, program).Go();
  bool begun = false;
  const absl::Status status =
      EachCoordinator(common, program, kReadPatience, [&](rpc::CoordinatorClient* c, Duration left) {
        v1::LogsRequest request;
        *request.mutable_cluster() = RefOf(common);
        request.set_member(member);
        request.set_lines(flags.lines);
        request.set_follow(flags.follow);
        const absl::Status end = c->Logs(request, left, [&](const v1::LogLine& line) {
          begun = true;
          Print(line, common, program);
          return true;
        });
        // Do not retry once lines were printed: another coordinator would send them again.
        return begun && absl::IsUnavailable(end) ? absl::AbortedError(end.message()) : end;
      });
  if (status.ok() || (flags.follow && absl::IsDeadlineExceeded(status))) return kExitOk;
  return ExplainCoordinator("logs", status, common, program);
}

}  // namespace mainstay::ctl
