// Parses the header of an age-encrypted backup object: recipient stanzas, content mark and MAC.
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/age/age.h"

namespace mainstay::backup {
namespace {

constexpr absl::string_view kFirst = "age-encryption.org/v1\n";
constexpr size_t kColumns = 64;  // of a body's lines; a shorter one is the last
constexpr char kMark[] = "mainstay-content";

// Accepts only canonical base64 without padding; otherwise nullopt.
std::optional<std::string> Decode(absl::string_view text) {
  std::string out;
  if (absl::StrContains(text, '=') || !absl::Base64Unescape(text, &out)) return std::nullopt;
  return absl::StripSuffix(absl::StripSuffix(absl::Base64Escape(out), "="), "=") == text
             ? std::optional<std::string>(out)
             : std::nullopt;
}

// Removes the next line from *text and returns it. nullopt: the line is incomplete.
std::optional<absl::string_view> Line(absl::string_view* text) {
  const size_t end = text->find('\n');
  if (end == absl::string_view::npos) return std::nullopt;
  const absl::string_view line = text->substr(0, end);
  text->remove_prefix(end + 1);
  return line;
}

}  // namespace

absl::StatusOr<std::optional<AgeHeader>> ParseAgeHeader(absl::string_view text) {
  const absl::Status wrong = absl::DataLossError("the encrypted data have no age header");
  if (!absl::StartsWith(text, kFirst.substr(0, text.size()))) return wrong;
  if (text.size() < kFirst.size()) return std::nullopt;
  AgeHeader out;
  absl::string_view rest = text.substr(kFirst.size());
  while (const std::optional<absl::string_view> line = Line(&rest)) {
    absl::string_view words = *line;
    if (absl::ConsumePrefix(&words, "--- ")) {
      const std::optional<std::string> mac = Decode(words);
      if (!mac || mac->size() != 32) return wrong;
      out.mac = *mac;
      out.size = text.size() - rest.size();
      out.mac_end = static_cast<size_t>(line->data() - text.data()) + 3;
      return out;
    }
    if (!absl::ConsumePrefix(&words, "-> ")) return wrong;
    AgeHeader::Stanza stanza{absl::StrSplit(words, ' '), ""};
    std::string body;
    for (size_t length = kColumns; length == kColumns;) {
      const std::optional<absl::string_view> more = Line(&rest);
      if (!more)
        return text.size() > kMaxAgeHeader ? absl::StatusOr<std::optional<AgeHeader>>(wrong) : std::nullopt;
      length = more->size();
      if (length > kColumns) return wrong;
      body.append(more->data(), length);
    }
    const std::optional<std::string> bytes = Decode(body);
    if (!bytes) return wrong;
    stanza.body = *bytes;
    out.stanzas.push_back(std::move(stanza));
  }
  if (text.size() > kMaxAgeHeader) return wrong;
  return std::nullopt;
}

std::optional<AgeMark> MarkOf(const AgeHeader& header) {
  for (const AgeHeader::Stanza& stanza : header.stanzas) {
    if (stanza.words.size() != 3 || stanza.words[0] != kMark) continue;
    const std::optional<std::string> salt = Decode(stanza.words[1]), digest = Decode(stanza.words[2]);
    if (salt && digest) return AgeMark{*salt, *digest};
  }
  return std::nullopt;
}

}  // namespace mainstay::backup
