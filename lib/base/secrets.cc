#include "lib/base/secrets.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace mainstay {
namespace {

constexpr char kStars[] = "***";
constexpr size_t kPiece = 4;  // bytes; shorter ones are in many words

// Redacts a prefix of `value` at the end of a truncated text.
void HideBeginning(absl::string_view value, std::string* words) {
  const size_t dots = absl::EndsWith(*words, "...") ? 3 : 0;
  const absl::string_view text = absl::string_view(*words).substr(0, words->size() - dots);
  for (size_t size = std::min(value.size(), text.size()); size >= kPiece; --size) {
    if (!absl::EndsWith(text, value.substr(0, size))) continue;
    words->replace(text.size() - size, std::string::npos, kStars);
    return;
  }
}

}  // namespace

bool IsSecretName(absl::string_view name) {
  const std::string low = absl::AsciiStrToLower(name);
  if (absl::EndsWith(low, "file") || absl::EndsWith(low, "dir") || absl::EndsWith(low, "encryption"))
    return false;
  for (const char* word : {"pass", "pwd", "secret", "token", "masterauth", "conninfo", "credential",
                           "access_key", "api_key", "apikey", "private_key", "encryption_key"}) {
    if (absl::StrContains(low, word)) return true;
  }
  return false;
}

std::string ShownValue(absl::string_view name, absl::string_view value) {
  return IsSecretName(name) && !value.empty() ? kStars : std::string(value);
}

std::string WithoutValues(absl::string_view words, std::vector<std::string> secrets, size_t shortest) {
  // A secret may begin with another one.
  std::sort(secrets.begin(), secrets.end(), [](const auto& a, const auto& b) { return a.size() > b.size(); });
  std::string out(words);
  for (const std::string& value : secrets) {
    if (value.size() < shortest) {
      for (const char* quote : {"'", "\""})
        absl::StrReplaceAll({{absl::StrCat(quote, value, quote), kStars}}, &out);
      continue;
    }
    absl::StrReplaceAll({{value, kStars}}, &out);
    HideBeginning(value, &out);
  }
  // Quotes and blanks in a secret may have been escaped.
  for (const std::string& value : secrets) {
    for (const absl::string_view piece : absl::StrSplit(value, absl::ByAnyChar("'\"\\ \t\n")))
      if (piece.size() >= kPiece) absl::StrReplaceAll({{piece, kStars}}, &out);
  }
  return out;
}

std::string WithoutSecrets(absl::string_view words, const std::map<std::string, std::string>& settings) {
  std::vector<std::string> secrets;
  for (const auto& [name, value] : settings)
    if (!value.empty() && IsSecretName(name)) secrets.push_back(value);
  return WithoutValues(words, std::move(secrets), kPiece);
}

}  // namespace mainstay
