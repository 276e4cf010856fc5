#include "lib/engine/redis/info/memory_budget.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace mainstay::engine::redis {
namespace {

constexpr int64_t kKb = 1 << 10, kMb = 1 << 20, kGb = 1 << 30;
constexpr int64_t kLeastBacklog = 16 * kKb, kMostBacklog = 64 * kMb;
// A replica is cut off at this limit and may need a full resync, so it must not be tiny. The upper bound is
// the server's default.
constexpr int64_t kLeastOutput = 16 * kMb, kMostOutput = 256 * kMb, kMostSoftOutput = 64 * kMb;

}  // namespace

std::optional<int64_t> ParseBytes(absl::string_view text) {
  constexpr std::pair<const char*, int64_t> kUnits[] = {
      {"", 1},         {"b", 1},    {"k", 1000},         {"kb", kKb},
      {"m", 1000'000}, {"mb", kMb}, {"g", 1000'000'000}, {"gb", kGb}};
  const size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  int64_t number = 0;
  if (!absl::SimpleAtoi(text.substr(0, digits), &number)) return std::nullopt;
  for (const auto& [unit, factor] : kUnits)
    if (absl::EqualsIgnoreCase(text.substr(digits), unit) && number <= INT64_MAX / factor)
      return number * factor;
  return std::nullopt;
}

std::string FormatBytes(int64_t bytes) {
  if (bytes != 0 && bytes % kMb == 0) return absl::StrCat(bytes / kMb, "mb");
  return absl::StrCat(bytes);
}

std::string Megabytes(int64_t bytes) { return absl::StrCat((bytes / (kMb / 2) + 1) / 2, " MB"); }

MemoryBudget DeriveBudget(int64_t limit, const std::map<std::string, std::string>& parameters) {
  MemoryBudget out;
  out.limit = limit;
  // The other half is for the pages that a save copies, the replicas' output and fragmentation.
  const int64_t half = limit / 2;
  const auto set = parameters.find("maxmemory");
  if (set == parameters.end()) out.maxmemory = half;
  int64_t base = set == parameters.end() ? 0 : ParseBytes(set->second).value_or(0);
  if (base == 0) base = half;
  int64_t backlog = kMostBacklog, output = kMostOutput;
  if (base != 0) {
    backlog = std::clamp(base / 16, kLeastBacklog, kMostBacklog);
    const int64_t room = limit > base ? std::min(base, limit - base) : base;
    output = std::clamp(room / 2, kLeastOutput, kMostOutput);
  }
  out.buffers = {{"repl-backlog-size", FormatBytes(backlog)},
                 {"client-output-buffer-limit",
                  absl::StrCat("replica ", FormatBytes(output), " ",
                               FormatBytes(std::min(output / 2, kMostSoftOutput)), " 60")}};
  std::erase_if(out.buffers, [&](const auto& buffer) { return parameters.count(buffer.first) > 0; });
  return out;
}

bool LeavesRoom(const MemoryBudget& budget, const MemoryFacts& memory) {
  return CountedMemory(memory) <= budget.maxmemory / 10 * 9;
}

bool MayEnforce(const MemoryBudget& budget, const MemoryFacts& memory, int64_t grown_under) {
  if (budget.maxmemory == 0) return false;
  return LeavesRoom(budget, memory) || (grown_under != 0 && grown_under <= budget.maxmemory);
}

std::string LimitProblem(const MemoryBudget& budget, const MemoryFacts& memory) {
  if (budget.limit == 0) return "";
  const auto kills = [&] {
    return absl::StrCat("At the container's memory limit of ", Megabytes(budget.limit),
                        " the kernel kills the server, and probably all members at once");
  };
  if (budget.maxmemory != 0 && memory.max == 0 && !LeavesRoom(budget, memory))
    return absl::StrCat("Redis has no maxmemory: it uses ", Megabytes(CountedMemory(memory)),
                        ", too much for the default of ", Megabytes(budget.maxmemory), ". ", kills(),
                        ". Raise the limit, or set redis.parameters.maxmemory");
  if (memory.max < budget.limit && memory.used_rss <= budget.limit / 10 * 9) return "";
  return absl::StrCat("Redis occupies ", Megabytes(memory.used_rss), ", and its maxmemory is ",
                      memory.max == 0 ? "off" : Megabytes(memory.max), ". ", kills(),
                      ". Raise the limit, or set redis.parameters.maxmemory well below it");
}

std::string BacklogProblem(int64_t backlog, int64_t maxmemory) {
  if (maxmemory == 0 || backlog <= maxmemory / 2) return "";
  return absl::StrCat("the replication backlog may take ", Megabytes(backlog), " of the maxmemory of ",
                      Megabytes(maxmemory),
                      ", which leaves little for keys: lower redis.parameters.repl-backlog-size");
}

}  // namespace mainstay::engine::redis
