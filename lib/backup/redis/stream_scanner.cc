#include "lib/backup/redis/stream_scanner.h"

#include <algorithm>
#include <vector>

#include <utility>
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/backup/redis/lifetimes.h"
#include "lib/engine/redis/info/names.h"

namespace mainstay::backup::redis {
namespace {

bool IsWord(absl::string_view kept, absl::string_view word) {
  return kept.size() == word.size() + 2 && absl::StartsWithIgnoreCase(kept, word);
}

std::optional<TimeMark> ParseTimeMark(absl::string_view text) {
  const std::vector<absl::string_view> words = absl::StrSplit(text, ' ');
  TimeMark out;
  if (words.size() < 5 || !absl::SimpleAtoi(words[0], &out.time_ms) ||
      !absl::SimpleAtob(words[1], &out.resumed) || !absl::SimpleAtoi(words[2], &out.counts.keys) ||
      !absl::SimpleAtoi(words[3], &out.counts.expiring) ||
      !absl::SimpleAtoi(words[4], &out.counts.mean_ttl_ms))
    return std::nullopt;
  return out;
}

}  // namespace

void StreamScanner::OnMark(const TimeMark& mark) {
  done_ = target_ms_ != 0 && mark.time_ms > target_ms_;
  if (!done_) {
    cut_.bytes = at_;
    cut_.mark = mark;
    cut_.keys = mark.counts.keys;
  } else if (mark.resumed && wrote_) {
    cut_.unmarked_until_ms = mark.time_ms;
  }
  wrote_ = false;
}

void StreamScanner::NoteDatabase(absl::string_view number) {
  if (int32_t index = 0; absl::SimpleAtoi(number, &index))
    cut_.databases = std::max(cut_.databases, int64_t{index} + 1);
}

void StreamScanner::NoteDatabases() {
  const bool swaps = IsWord(kept_[0], "swapdb");
  if (swaps || IsWord(kept_[0], "select")) NoteDatabase(kept_[1]);
  if (swaps || IsWord(kept_[0], "move")) NoteDatabase(kept_[2]);
}

void StreamScanner::EndCommand() {
  NoteDatabases();
  const std::string& name = kept_[0];
  if (IsWord(name, "multi") || IsWord(name, "exec")) {
    in_transaction_ = IsWord(name, "multi");
  } else if (IsWord(name, "spublish") && IsWord(kept_[1], engine::redis::kTimeChannel)) {
    if (const auto mark = ParseTimeMark(kept_[2]); mark && !in_transaction_) OnMark(*mark);
  } else if (!IsWord(name, "ping") && !IsWord(name, "replconf") && !IsWord(name, "select")) {
    wrote_ = true;
    // These two modules replicate a command only if it has succeeded.
    const bool exact = absl::StartsWithIgnoreCase(name, "json.") || absl::StartsWithIgnoreCase(name, "ft.");
    cut_.module_commands = cut_.module_commands || (absl::StrContains(name, '.') && !exact);
  }
  if (restored_ && type_read_) addition_ = DelayFieldsOf(restored_->substr(0, restored_->size() - 2));
  if (std::exchange(wrapped_, false)) addition_ = EncodeCommand({"EXEC"});
  command_at_ = at_ += addition_.size();
  restored_.reset();
  if (target_ms_ == 0 && !in_transaction_) {
    cut_.bytes = at_;
    if (wrote_) cut_.keys = -1;
  }
  in_options_ = is_time_ = type_read_ = copies_ = is_database_ = false;
  for (std::string& word : kept_) word.clear();
}

// Primaries send HPEXPIREAT KEY TIME ..., and HSETEX KEY ... PXAT TIME ... FIELDS ...
void StreamScanner::EndWord() {
  if (is_time_) {
    std::string text(absl::StripSuffix(option_, "\r\n"));
    if (int64_t time = 0; absl::SimpleAtoi(text, &time) && time > 0 && time < kDelayBeforeMs)
      text = absl::StrCat(time + kFieldDelayMs);
    text = resp::Writer().Bulk(text).Take();
    output_ += text;
    at_ += text.size();
    in_options_ = is_time_ = false;
  } else if (in_options_) {
    OnOption();
  } else if (copies_ && word_ > 2) {  // COPY FROM TO [DB NUMBER] [REPLACE]
    if (is_database_) NoteDatabase(option_);
    is_database_ = IsWord(option_, "db");
  } else if (word_ == 0 && IsWord(kept_[0], "copy")) {
    copies_ = true;
  } else if (word_ == 0 && IsWord(kept_[0], "vadd")) {
    wraps_ = !in_transaction_ && reader_.words() > 1 && at_ - command_at_ <= kLongestHead;
  } else if (word_ == 0 && delay_fields_ && IsWord(kept_[0], "restore")) {
    restored_.emplace();
  } else if (word_ == 1 && delay_fields_) {
    is_time_ = IsWord(kept_[0], "hpexpireat");
    in_options_ = is_time_ || IsWord(kept_[0], "hsetex");
    fields_end_ = 0;
  }
  option_.clear();
  word_ = reader_.word();
  if (reader_.between_commands()) EndCommand();
}

// Options may also follow the fields.
void StreamScanner::OnOption() {
  constexpr uint64_t kCountFollows = UINT64_MAX;
  if (uint32_t count = 0; fields_end_ == kCountFollows && absl::SimpleAtoi(option_, &count)) {
    fields_end_ = word_ + 2 * uint64_t{count};
  } else if (word_ > fields_end_) {
    is_time_ = IsWord(option_, "pxat");
    if (IsWord(option_, "fields")) fields_end_ = kCountFollows;
  }
}

// RESTORE KEY TIME VALUE ..., where the value begins with its type in rdb.h.
void StreamScanner::ReadRestore(absl::string_view bytes) {
  constexpr uint8_t kFirstTypeWithFieldTimes = 22;
  if (!restored_) return;
  if (word_ == 1) absl::StrAppend(&*restored_, bytes);
  const bool is_type = word_ == 3 && !std::exchange(type_read_, true);
  if (restored_->size() > kLongestRestoredKey ||
      (is_type && static_cast<uint8_t>(bytes[0]) < kFirstTypeWithFieldTimes))
    restored_.reset();
}

void StreamScanner::KeepWord(absl::string_view bytes) {
  const size_t n = bytes.size();
  if (word_ < kKeptWords) kept_[word_].append(bytes.data(), std::min(n, kKeptBytes - kept_[word_].size()));
  ReadRestore(bytes);
  if (in_options_ || copies_) option_.append(bytes.data(), std::min(n, kKeptBytes - option_.size()));
}

absl::Status StreamScanner::Feed(absl::string_view bytes) {
  output_.assign(held_);
  held_.clear();
  size_t copied = 0;
  for (absl::string_view rest = bytes; !rest.empty() && !done_;) {
    const bool replaced = is_time_, in_word = reader_.in_word();
    const size_t from = bytes.size() - rest.size();
    const resp::Token token = reader_.Next(&rest);
    const size_t i = bytes.size() - rest.size();
    if (replaced) output_.append(bytes.data() + copied, from - copied);
    if (!replaced) at_ += i - from;
    if (resp::IsBad(token) || (token == resp::Token::kCount && reader_.words() == 0))
      return absl::DataLossError(absl::StrCat("byte ", at_, " after the snapshot is no part of a command"));
    if (in_word) KeepWord({bytes.data() + from, i - from});
    if (token == resp::Token::kWord) EndWord();
    if (replaced) copied = i;
    if (!addition_.empty() || wraps_) {
      absl::StrAppend(&output_, bytes.substr(copied, i - copied), std::exchange(addition_, ""));
      copied = i;
    }
    if (std::exchange(wraps_, false)) {
      const std::string multi = EncodeCommand({"MULTI"});
      output_.insert(output_.size() - (at_ - command_at_), multi);
      at_ += multi.size();
      wrapped_ = true;
    }
  }
  output_.append(bytes.data() + copied, bytes.size() - copied);
  if (const uint64_t head = at_ - command_at_; word_ == 0 && !done_ && head <= kLongestHead) {
    held_ = output_.substr(output_.size() - head);
    output_.resize(output_.size() - head);
  }
  return absl::OkStatus();
}

}  // namespace mainstay::backup::redis
