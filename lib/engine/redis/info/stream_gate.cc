#include "lib/engine/redis/info/stream_gate.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace mainstay::engine::redis {
namespace {

constexpr size_t kMaxKept = 256;
constexpr size_t kShownLetters = 3;  // commands are renamed to keep them secret

bool ReadNumber(absl::string_view line, absl::string_view prefix, uint64_t* out) {
  return absl::ConsumePrefix(&line, prefix) && absl::SimpleAtoi(line, out) && *out <= INT64_MAX;
}

}  // namespace

bool StreamGate::EndLine(absl::string_view line) {
  if (line.empty()) return part_ != Part::kLength;  // a sign of life
  switch (part_) {
    case Part::kAnswer:
      part_ = absl::StartsWith(line, "+FULLRESYNC") ? Part::kSnapshotHead : Part::kCount;
      return true;
    case Part::kSnapshotHead:
      part_ = absl::ConsumePrefix(&line, "$EOF:") ? Part::kMarkedSnapshot : Part::kSnapshot;
      mark_ = std::string(line);
      return part_ == Part::kSnapshot ? ReadNumber(line, "$", &left_) : !mark_.empty();
    case Part::kCount:
      part_ = Part::kLength;
      word_ = 0;
      return ReadNumber(line, "*", &words_) && words_ > 0;
    default:
      part_ = Part::kWord;
      if (!ReadNumber(line, "$", &left_)) return false;
      left_ += 2;
      return true;
  }
}

size_t StreamGate::ReadLine(absl::string_view bytes) {
  const size_t end = std::min(bytes.find('\n'), bytes.size());
  kept_.append(bytes.data(), std::min(end, kMaxKept - kept_.size()));
  if (end == bytes.size()) return end;
  if (!EndLine(absl::StripSuffix(kept_, "\r")))
    stop_ = absl::UnimplementedError("its stream has bytes that are no command");
  kept_.clear();
  return end + 1;
}

size_t StreamGate::ReadCounted(absl::string_view bytes) {
  const size_t n = std::min<uint64_t>(left_, bytes.size());
  const bool names = part_ == Part::kWord && word_ == 0;
  if (names) kept_.append(bytes.data(), std::min(n, kMaxKept - kept_.size()));
  left_ -= n;
  if (left_ > 0) return n;
  if (names) {
    kept_.resize(kept_.size() - 2);
    absl::AsciiStrToLower(&kept_);
    if (!known_.contains(kept_)) {
      stop_ =
          absl::UnimplementedError(absl::StrCat("it has run a command that the server here does not know (",
                                                absl::CEscape(kept_.substr(0, kShownLetters)),
                                                "...), such as one that rename-command has renamed"));
    }
    kept_.clear();
  }
  part_ = part_ == Part::kWord && ++word_ < words_ ? Part::kLength : Part::kCount;
  return n;
}

size_t StreamGate::ReadToMark(absl::string_view bytes) {
  const size_t before = kept_.size();
  kept_.append(bytes.data(), bytes.size());
  const size_t at = kept_.find(mark_);
  if (at == std::string::npos) {
    kept_.erase(0, kept_.size() - std::min(kept_.size(), mark_.size()));
    return bytes.size();
  }
  kept_ = std::string();
  part_ = Part::kCount;
  return at + mark_.size() - before;
}

size_t StreamGate::Pass(absl::string_view bytes) {
  size_t at = 0, command = 0;
  while (at < bytes.size() && stop_.ok()) {
    if (part_ == Part::kCount) command = at;
    const absl::string_view rest = bytes.substr(at);
    if (part_ == Part::kMarkedSnapshot) {
      at += ReadToMark(rest);
    } else {
      at += part_ == Part::kSnapshot || part_ == Part::kWord ? ReadCounted(rest) : ReadLine(rest);
    }
  }
  // A replica drops the beginning of a command when its link ends.
  return stop_.ok() ? at : command;
}

}  // namespace mainstay::engine::redis
