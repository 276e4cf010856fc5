#include "lib/store/storage_xml.h"

#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "lib/base/strings.h"
#include "lib/base/wall_clock.h"
#include "lib/store/storage_api.h"

namespace mainstay::store {
namespace {

// The text between <name> (or <name attribute="...">) and </name>, from *at on, which is moved behind it.
std::optional<absl::string_view> Element(absl::string_view xml, absl::string_view name, size_t* at) {
  const std::string open = absl::StrCat("<", name);
  for (size_t begin = xml.find(open, *at); begin != absl::string_view::npos;
       begin = xml.find(open, begin + 1)) {
    const size_t after = begin + open.size();
    const size_t close = xml.find('>', after);
    if (close == absl::string_view::npos) return std::nullopt;
    if (xml[after] != '>' && !absl::ascii_isspace(static_cast<unsigned char>(xml[after]))) continue;
    const size_t end = xml.find(absl::StrCat("</", name, ">"), close);
    if (end == absl::string_view::npos) return std::nullopt;
    *at = end + name.size() + 3;
    return xml.substr(close + 1, end - close - 1);
  }
  return std::nullopt;
}

std::string Inner(absl::string_view xml, absl::string_view name) {
  size_t at = 0;
  return std::string(Element(xml, name, &at).value_or(""));
}

// Decodes a numeric character reference; only ASCII, which is all that our names use.
char Numbered(absl::string_view number) {
  uint32_t value = 0;
  const bool hex = !number.empty() && number[0] == 'x';
  if (!(hex ? absl::SimpleHexAtoi(number.substr(1), &value) : absl::SimpleAtoi(number, &value))) return '\0';
  return value < 0x80 ? static_cast<char>(value) : '\0';
}

std::string Unescape(const std::string& text) {
  static constexpr struct {
    const char* name;
    char character;
  } kEntities[] = {{"amp", '&'}, {"lt", '<'}, {"gt", '>'}, {"quot", '"'}, {"apos", '\''}};
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    const size_t end = text[i] == '&' ? text.find(';', i) : std::string::npos;
    if (end == std::string::npos || end - i > 8) {
      out += text[i];
      continue;
    }
    const std::string name = text.substr(i + 1, end - i - 1);
    char c = name[0] == '#' ? Numbered(absl::string_view(name).substr(1)) : '\0';
    for (const auto& entity : kEntities)
      if (name == entity.name) c = entity.character;
    if (c == '\0') c = '?';  // none of ours has it
    out += c;
    i = end;
  }
  return out;
}

}  // namespace

absl::StatusOr<Listing> ParseListing(absl::string_view xml) {
  size_t at = 0;
  const std::optional<absl::string_view> all = Element(xml, "ListBucketResult", &at);
  // An empty listing may be written <ListBucketResult .../>, which no server seen does.
  if (!all)
    return absl::InvalidArgumentError("the storage's listing has no ListBucketResult; is it an S3 storage?");
  Listing out;
  at = 0;
  while (const std::optional<absl::string_view> item = Element(*all, "Contents", &at)) {
    ObjectInfo object;
    object.name = Unescape(Inner(*item, "Key"));
    if (object.name.empty() || !absl::SimpleAtoi(Inner(*item, "Size"), &object.size))
      return absl::InvalidArgumentError("the storage's listing has an object without Key and Size");
    object.written_ms = ParseUtc(Inner(*item, "LastModified")).value_or(0);
    out.objects.push_back(std::move(object));
  }
  out.truncated = Inner(*all, "IsTruncated") == "true";
  out.next = XmlText(*all, "NextContinuationToken");
  if (out.next.empty()) out.next = XmlText(*all, "NextMarker");
  return out;
}

absl::StatusOr<FolderListing> ParseFolderListing(absl::string_view xml) {
  size_t at = 0;
  const std::optional<absl::string_view> all = Element(xml, "EnumerationResults", &at);
  if (!all)
    return absl::InvalidArgumentError(
        "the storage's listing has no EnumerationResults; is it Azure's Blob service?");
  FolderListing out;
  at = 0;
  while (const std::optional<absl::string_view> item = Element(*all, "Blob", &at)) {
    if (Inner(*item, "ResourceType") == "directory") continue;
    ObjectInfo object;
    object.name = Unescape(Inner(*item, "Name"));
    if (object.name.empty() || !absl::SimpleAtoi(Inner(*item, "Content-Length"), &object.size))
      return absl::InvalidArgumentError("the storage's listing has a blob without Name and Content-Length");
    object.written_ms = ParseHttpDate(Inner(*item, "Last-Modified")).value_or(0);
    out.entries.push_back(std::move(object));
  }
  at = 0;
  while (const std::optional<absl::string_view> item = Element(*all, "BlobPrefix", &at)) {
    std::string name = Unescape(Inner(*item, "Name"));
    if (name.empty() || name.back() != '/')
      return absl::InvalidArgumentError("the storage's listing has a folder without a name");
    out.entries.push_back({std::move(name), 0});
  }
  std::sort(out.entries.begin(), out.entries.end(),
            [](const ObjectInfo& a, const ObjectInfo& b) { return a.name < b.name; });
  out.next = Unescape(Inner(*all, "NextMarker"));
  out.hierarchical = !Inner(*all, "ResourceType").empty();
  return out;
}

std::string XmlText(absl::string_view xml, absl::string_view name) { return Unescape(Inner(xml, name)); }

StorageError ParseError(absl::string_view xml) {
  size_t at = 0;
  const std::optional<absl::string_view> error = Element(xml, "Error", &at);
  if (!error) return {};
  StorageError out{Unescape(Inner(*error, "Code")), Cut(Unescape(Inner(*error, "Message")), 200)};
  const bool word = std::all_of(out.code.begin(), out.code.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.';
  });
  if (!word || out.code.size() > 64) return {};
  for (char& c : out.message)
    if (absl::ascii_iscntrl(static_cast<unsigned char>(c))) c = ' ';
  return out;
}

}  // namespace mainstay::store
