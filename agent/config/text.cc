// Parses and formats durations and sizes, quotes YAML, suggests corrections for typos, and detects look-alike
// characters in pasted configuration.
#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "agent/config/schema.h"
#include "lib/base/plain_text.h"
#include "lib/base/strings.h"

namespace mainstay::agent::schema {
namespace {

struct Unit {
  const char* name;
  int shift;
};
constexpr Unit kUnits[] = {{"B", 0},    {"kB", 10}, {"KB", 10},  {"KiB", 10}, {"MB", 20},
                           {"MiB", 20}, {"GB", 30}, {"GiB", 30}, {"TB", 40},  {"TiB", 40},
                           {"Ki", 10},  {"Mi", 20}, {"Gi", 30},  {"Ti", 40}};  // as Kubernetes writes them

size_t EditDistance(const std::string& a, const std::string& b) {
  std::vector<size_t> row(b.size() + 1);
  for (size_t j = 0; j <= b.size(); ++j) row[j] = j;
  for (size_t i = 1; i <= a.size(); ++i) {
    size_t diagonal = row[0];
    row[0] = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t change = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
      diagonal = row[j];
      row[j] = std::min({row[j] + 1, row[j - 1] + 1, change});
    }
  }
  return row[b.size()];
}

}  // namespace

std::optional<Duration> ParseDurationText(const std::string& text) {
  // absl also accepts "inf", signs and a zero without a unit; allow only the zero.
  if (text.empty() || text.size() > 32 || !absl::ascii_isdigit(static_cast<unsigned char>(text[0])))
    return std::nullopt;
  absl::Duration d;
  if (!absl::ParseDuration(text, &d) || d > absl::Hours(24 * 365)) return std::nullopt;
  return absl::ToChronoNanoseconds(d);
}

std::string FormatDurationText(Duration d) { return absl::FormatDuration(absl::FromChrono(d)); }

std::optional<uint64_t> ParseSize(const std::string& text) {
  size_t digits = 0;
  while (digits < text.size() && absl::ascii_isdigit(static_cast<unsigned char>(text[digits]))) ++digits;
  uint64_t n = 0;
  if (digits == 0 || !absl::SimpleAtoi(text.substr(0, digits), &n)) return std::nullopt;
  const std::string unit(absl::StripAsciiWhitespace(text.substr(digits)));
  if (unit.empty()) return n;
  for (const Unit& u : kUnits) {
    if (unit != u.name) continue;
    if (n > (UINT64_MAX >> 1 >> u.shift)) return std::nullopt;
    return n << u.shift;
  }
  return std::nullopt;
}

std::string FormatSize(uint64_t bytes) {
  static constexpr Unit kPrinted[] = {{"TB", 40}, {"GB", 30}, {"MB", 20}, {"kB", 10}};
  for (const Unit& u : kPrinted) {
    if (bytes != 0 && (bytes & ((uint64_t{1} << u.shift) - 1)) == 0)
      return absl::StrCat(bytes >> u.shift, u.name);
  }
  return absl::StrCat(bytes);
}

std::string Nearest(const std::string& word, const std::vector<std::string>& words) {
  std::string best;
  size_t best_distance = std::max<size_t>(1, word.size() / 3) + 1;
  if (word.size() > 64) return best;
  for (const std::string& candidate : words) {
    const size_t distance = EditDistance(absl::AsciiStrToLower(word), absl::AsciiStrToLower(candidate));
    if (distance < best_distance) {
      best_distance = distance;
      best = candidate;
    }
  }
  return best;
}

std::string WithPlainBlanks(const std::string& text) {
  constexpr absl::string_view kNoBreak = "\xC2\xA0";
  if (text.find(kNoBreak.data()) == std::string::npos) return text;
  std::string out;
  out.reserve(text.size());
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    if (line.data() != text.data()) out.push_back('\n');
    const auto blanks = [&](absl::string_view besides) {
      while (!line.empty()) {
        const bool no_break = absl::ConsumePrefix(&line, kNoBreak);
        if (!no_break && line[0] != ' ' && !absl::StrContains(besides, line[0])) break;
        out.push_back(no_break ? ' ' : line[0]);
        if (!no_break) line.remove_prefix(1);
      }
    };
    blanks("-");
    const size_t key =
        line.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-");
    if (key != absl::string_view::npos && key > 0 && line[key] == ':') {
      absl::StrAppend(&out, line.substr(0, key + 1));
      line.remove_prefix(key + 1);
      blanks("");
    }
    absl::StrAppend(&out, line);
  }
  return out;
}

std::string DescribeOddCharacter(const std::string& text) {
  if (const std::string like = LookAlike(text, false); !like.empty()) return absl::StrCat("has ", like);
  if (const std::string like = LookAlike(text.substr(0, 3), true); !like.empty())
    return absl::StrCat("begins with ", like);
  std::string json;
  AppendJsonString(&json, text);
  const char* const other = "\xEF\xBF\xBD";  // U+FFFD, which replaces invalid UTF-8
  return absl::StrContains(json, other) && !absl::StrContains(text, other) ? "is not UTF-8" : "";
}

std::string QuoteYaml(const std::string& text) {
  static const char* const kWords[] = {"true", "false", "yes", "no", "on", "off", "null", "y", "n"};
  bool plain = !text.empty() && (absl::ascii_isalpha(static_cast<unsigned char>(text[0])) || text[0] == '/');
  for (char c : text) {
    plain = plain && (absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '.' ||
                      c == '/' || c == '-' || c == ':');
  }
  if (plain && text.back() == ':') plain = false;
  for (const char* word : kWords) {
    if (absl::AsciiStrToLower(text) == word) plain = false;
  }
  return plain ? text : AlwaysQuoteYaml(text);
}

std::string AlwaysQuoteYaml(const std::string& text) {
  std::string out = "\"";
  for (char c : text) {
    const unsigned char u = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out.push_back('\\');
      out.push_back(c);
    } else if (u < 0x20 || u == 0x7f) {
      absl::StrAppendFormat(&out, "\\x%02x", u);
    } else {
      out.push_back(c);
    }
  }
  return out + "\"";
}

}  // namespace mainstay::agent::schema
