#include "lib/base/plain_text.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/base/text_internal.h"

namespace mainstay {

void AppendUtf8(std::string* out, uint32_t c) {
  const auto add = [out](uint32_t byte) { out->push_back(static_cast<char>(byte)); };
  if (c < 0x80) return add(c);
  if (c < 0x800) {
    add(0xC0 | c >> 6);
  } else {
    if (c < 0x10000) {
      add(0xE0 | c >> 12);
    } else {
      add(0xF0 | c >> 18);
      add(0x80 | (c >> 12 & 0x3F));
    }
    add(0x80 | (c >> 6 & 0x3F));
  }
  add(0x80 | (c & 0x3F));
}

namespace {

constexpr char kUtf8Mark[] = "\xEF\xBB\xBF";

enum class Encoding : uint8_t { kUtf8, kUtf16Little, kUtf16Big };

// Without a byte order mark, rely on the first character being ASCII, which has a zero byte in UTF-16.
Encoding EncodingOf(absl::string_view bytes) {
  if (bytes.size() < 2) return Encoding::kUtf8;
  const auto first = static_cast<unsigned char>(bytes[0]);
  const auto second = static_cast<unsigned char>(bytes[1]);
  if ((first == 0xFF && second == 0xFE) || (first != 0 && second == 0)) return Encoding::kUtf16Little;
  if ((first == 0xFE && second == 0xFF) || (first == 0 && second != 0)) return Encoding::kUtf16Big;
  return Encoding::kUtf8;
}

// An unpaired surrogate becomes U+FFFD.
std::string FromUtf16(absl::string_view bytes, bool little) {
  const auto unit = [&](size_t i) {
    const uint32_t a = static_cast<unsigned char>(bytes[i]), b = static_cast<unsigned char>(bytes[i + 1]);
    return little ? b << 8 | a : a << 8 | b;
  };
  std::string out;
  for (size_t i = 0; i + 1 < bytes.size(); i += 2) {
    uint32_t c = unit(i);
    if (i == 0 && c == 0xFEFF) continue;
    if (c >= 0xD800 && c < 0xE000) {
      const uint32_t low = c < 0xDC00 && i + 3 < bytes.size() ? unit(i + 2) : 0;
      const bool pair = low >= 0xDC00 && low < 0xE000;
      c = pair ? 0x10000 + ((c - 0xD800) << 10) + (low - 0xDC00) : 0xFFFD;
      if (pair) i += 2;
    }
    AppendUtf8(&out, c);
  }
  return out;
}

// "\r\n", "\r" alone (old Macs), and "\r\r\n" (a file that was converted twice) end one line.
std::string WithLineFeeds(absl::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\r') {
      out.push_back(text[i]);
      continue;
    }
    const size_t end = text.find_first_not_of('\r', i);
    if (end != absl::string_view::npos && text[end] == '\n') {
      i = end;
    }
    out.push_back('\n');
  }
  return out;
}

}  // namespace

absl::StatusOr<std::string> PlainText(absl::string_view bytes) {
  const Encoding encoding = EncodingOf(bytes);
  std::string decoded;
  if (encoding != Encoding::kUtf8) {
    decoded = FromUtf16(bytes, encoding == Encoding::kUtf16Little);
    bytes = decoded;
  }
  absl::ConsumePrefix(&bytes, kUtf8Mark);
  std::string out = bytes.find('\r') == absl::string_view::npos ? std::string(bytes) : WithLineFeeds(bytes);
  if (const size_t at = out.find('\0'); at != std::string::npos) {
    const auto line = 1 + std::count(out.begin(), out.begin() + static_cast<std::ptrdiff_t>(at), '\n');
    return absl::InvalidArgumentError(
        absl::StrCat("line ", line, " holds a zero byte, so it is not text; save the file as UTF-8"));
  }
  return out;
}

std::string LookAlike(absl::string_view text, bool quotes) {
  static constexpr std::pair<const char*, const char*> kBlanks[] = {
      {"\xC2\xA0", "a no-break space (U+00A0)"},         {"\xE2\x80\xAF", "a narrow no-break space (U+202F)"},
      {"\xE2\x80\x8B", "a zero-width space (U+200B)"},   {"\xE2\x81\xA0", "a word joiner (U+2060)"},
      {"\xE3\x80\x80", "an ideographic space (U+3000)"}, {kUtf8Mark, "a byte order mark (U+FEFF)"},
  };
  static constexpr std::pair<const char*, const char*> kQuotes[] = {
      {"\xE2\x80\x9C", "a typographic quote (U+201C)"}, {"\xE2\x80\x9D", "a typographic quote (U+201D)"},
      {"\xE2\x80\x9E", "a typographic quote (U+201E)"}, {"\xE2\x80\x98", "a typographic quote (U+2018)"},
      {"\xE2\x80\x99", "a typographic quote (U+2019)"}, {"\xE2\x80\x9A", "a typographic quote (U+201A)"},
      {"\xC2\xAB", "a typographic quote (U+00AB)"},     {"\xC2\xBB", "a typographic quote (U+00BB)"},
  };
  for (const auto& [bytes, name] : kBlanks)
    if (absl::StrContains(text, bytes)) return name;
  for (const auto& [bytes, name] : kQuotes)
    if (quotes && absl::StrContains(text, bytes)) return name;
  return "";
}

namespace {

// The line of a trailing comma; 0 if there is none.
int LineOfLastComma(absl::string_view json) {
  int line = 1, comma = 0;  // comma is 0 unless the last token was a comma
  bool text = false;
  for (size_t i = 0; i < json.size(); ++i) {
    const char c = json[i];
    if (c == '\n') ++line;
    if (text) {
      if (c == '\\') ++i;
      text = c != '"';
      continue;
    }
    if (absl::ascii_isspace(static_cast<unsigned char>(c))) continue;
    if (comma != 0 && (c == '}' || c == ']')) return comma;
    comma = c == ',' ? line : 0;
    text = c == '"';
  }
  return 0;
}

}  // namespace

std::string WhyUnreadable(absl::string_view text, int line, bool json) {
  if (absl::StripAsciiWhitespace(text).empty()) return "the file is empty";
  int number = 0;
  for (const absl::string_view raw : absl::StrSplit(text, '\n')) {
    if (++number > line + 2 && line != 0) break;  // a parser may stop at the line before
    const absl::string_view bare = absl::StripAsciiWhitespace(raw);
    const std::string at = absl::StrCat("line ", number, " ");
    if (absl::StartsWith(bare, "```"))
      return at + "is the ``` of a web page or a chat: remove the lines with ```";
    if (json && (absl::StartsWith(bare, "//") || absl::StartsWith(bare, "#")))
      return at + "is a comment, which JSON does not have: remove it";
    for (const absl::string_view word : {"NaN", "Infinity"})
      if (json && absl::StrContains(bare, word) && !absl::StrContains(bare, absl::StrCat("\"", word)))
        return absl::StrCat(at, "has ", word, ", which is not a number in JSON");
    if (!json && raw.substr(0, raw.find_first_not_of(" \t")).find('\t') != absl::string_view::npos &&
        !bare.empty())
      return at + "is indented with a tab: use spaces";
    if (number >= line - 1) {
      if (const std::string odd = LookAlike(raw, true); !odd.empty())
        return absl::StrCat(at, "has ", odd, ": type it again");
    }
  }
  const int comma = json ? LineOfLastComma(text) : 0;
  return comma == 0 ? "" : absl::StrCat("line ", comma, " has a comma after the last entry: remove it");
}

}  // namespace mainstay
