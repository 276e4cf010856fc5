#include "lib/engine/redis/info/names.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace mainstay::engine::redis {
namespace {

bool IsHex(char c) { return absl::ascii_isdigit(static_cast<unsigned char>(c)) || (c >= 'a' && c <= 'f'); }

}  // namespace

std::string FormatReplicationUser(const ReplicationUser& user) {
  return absl::StrCat(kReplicationPrefix, user.cluster_id, "-", user.epoch);
}

std::optional<ReplicationUser> ParseReplicationUser(absl::string_view text) {
  if (!absl::ConsumePrefix(&text, kReplicationPrefix)) return std::nullopt;
  const size_t dash = text.find('-');
  if (dash == absl::string_view::npos || dash == 0 || dash > 32) return std::nullopt;
  ReplicationUser out;
  out.cluster_id = std::string(text.substr(0, dash));
  if (!std::all_of(out.cluster_id.begin(), out.cluster_id.end(), IsHex)) return std::nullopt;
  const absl::string_view epoch = text.substr(dash + 1);
  if (epoch.empty() || !absl::ascii_isdigit(static_cast<unsigned char>(epoch[0])) ||
      !absl::SimpleAtoi(epoch, &out.epoch) || out.epoch <= 0)
    return std::nullopt;
  return out;
}

}  // namespace mainstay::engine::redis
