#include "lib/engine/postgres/sql/names.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/result.h"

namespace mainstay::engine::postgres {
namespace {

bool IsNonce(absl::string_view text) {
  return text.size() == kNonceDigits && std::all_of(text.begin(), text.end(), [](char c) {
           return absl::ascii_isdigit(static_cast<unsigned char>(c)) || (c >= 'a' && c <= 'f');
         });
}

const election::Member* FindPeer(const std::vector<election::Member>& peers, const election::Name& name) {
  for (const election::Member& m : peers) {
    if (m.name == name) return &m;
  }
  return nullptr;
}

}  // namespace

bool IsMemberName(absl::string_view name) {
  if (name.empty() || name.size() > 40) return false;
  return std::all_of(name.begin(), name.end(),
                     [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-'; });
}

// A standby's application_name: its member, the nonce of its data, the primary's epoch.
absl::StatusOr<std::string> StandbyName(const StandbyId& id) {
  if (!IsMemberName(id.member)) {
    return absl::InvalidArgumentError(
        absl::StrCat("member name '", id.member, "': expected [a-z0-9-], 1 to 40 characters"));
  }
  if (!IsNonce(id.nonce)) {
    return absl::InvalidArgumentError(
        absl::StrCat("data nonce '", id.nonce, "' of ", id.member, ": expected 8 hexadecimal digits"));
  }
  if (id.epoch <= 0)
    return absl::InvalidArgumentError(absl::StrCat("epoch ", id.epoch, ": expected a positive number"));
  std::string name = absl::StrCat("ms_", id.member, "_", id.nonce, "_", id.epoch);
  if (name.size() > kMaxNameBytes) {
    return absl::InvalidArgumentError(absl::StrCat("the standby name ", name, " has ", name.size(),
                                                   " bytes, PostgreSQL keeps ", kMaxNameBytes,
                                                   ": use a shorter member name"));
  }
  return name;
}

std::optional<StandbyId> ParseStandbyName(absl::string_view name) {
  if (name.size() > kMaxNameBytes || !absl::StartsWith(name, "ms_")) return std::nullopt;
  name.remove_prefix(3);
  const size_t first = name.find('_');
  if (first == absl::string_view::npos) return std::nullopt;
  const size_t second = name.find('_', first + 1);
  if (second == absl::string_view::npos) return std::nullopt;
  StandbyId id;
  id.member = std::string(name.substr(0, first));
  id.nonce = std::string(name.substr(first + 1, second - first - 1));
  const absl::string_view digits = name.substr(second + 1);
  if (digits.empty() || digits[0] == '0' ||
      !std::all_of(digits.begin(), digits.end(), [](char c) { return c >= '0' && c <= '9'; }) ||
      !absl::SimpleAtoi(digits, &id.epoch)) {
    return std::nullopt;
  }
  if (!IsMemberName(id.member) || !IsNonce(id.nonce)) return std::nullopt;
  return id;
}

std::string SlotName(const election::Name& member) {
  std::string slot = absl::StrCat(kSlotPrefix, member);
  std::replace(slot.begin(), slot.end(), '-', '_');
  return slot;
}

absl::StatusOr<std::vector<std::string>> StandbyNames(const election::SyncNames& sync,
                                                      const std::vector<election::Member>& peers,
                                                      election::Epoch epoch) {
  std::vector<std::string> out;
  for (const election::Name& name : sync.names) {
    const election::Member* peer = FindPeer(peers, name);
    // A member that never reported its nonce gets zeros, which no real nonce is.
    const std::string nonce =
        peer == nullptr || peer->data_nonce.empty() ? std::string(kNonceDigits, '0') : peer->data_nonce;
    MAINSTAY_ASSIGN_OR_RETURN(std::string full, StandbyName({name, nonce, epoch}));
    out.push_back(std::move(full));
  }
  return out;
}

absl::StatusOr<std::string> SyncNamesValue(const election::SyncNames& sync,
                                           const std::vector<election::Member>& peers,
                                           election::Epoch epoch) {
  if (sync.k <= 0) return std::string();
  if (static_cast<size_t>(sync.k) > sync.names.size() && sync.names.empty()) {
    return absl::InvalidArgumentError(absl::StrCat(sync.k, " standbys must acknowledge, but none is named"));
  }
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> names, StandbyNames(sync, peers, epoch));
  // k may exceed the number of names: PostgreSQL accepts that and commits wait, as durability `strict`
  // requires.
  return absl::StrCat("ANY ", sync.k, " (\"", absl::StrJoin(names, "\",\""), "\")");
}

std::string BarrierValue(const std::vector<std::string>& standby_names) {
  std::string out = absl::StrCat("FIRST ", standby_names.size() + 1, " (\"", kBarrierName, "\"");
  for (const std::string& name : standby_names) absl::StrAppend(&out, ",\"", name, "\"");
  return absl::StrCat(out, ")");
}

}  // namespace mainstay::engine::postgres
