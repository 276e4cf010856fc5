#include "agent/ctl/output_format.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "agent/ctl/table.h"
#include "lib/base/json.h"

namespace mainstay::ctl {
namespace {

// True if every YAML parser reads `text` without quotes as this same string.
bool IsPlain(const std::string& text) {
  static const std::set<std::string> kWords = {"true", "false", "null", "yes", "no", "on",
                                               "off",  "y",     "n",    "nan", "inf"};
  const auto fine = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '-' || c == '/' || c == '.';
  };
  return !text.empty() && absl::ascii_isalpha(static_cast<unsigned char>(text[0])) &&
         std::all_of(text.begin(), text.end(), fine) && kWords.count(absl::AsciiStrToLower(text)) == 0;
}

std::string Quoted(const OrderedJson& value) {  // a JSON string is valid YAML
  return value.dump(-1, ' ', false, OrderedJson::error_handler_t::replace);
}

std::string Scalar(const OrderedJson& value) {
  return value.is_string() && IsPlain(value.get_ref<const std::string&>()) ? value.get<std::string>()
                                                                           : Quoted(value);
}

// `first`: the current line is already started, as after "- ".
void Write(const OrderedJson& value, size_t indent, bool first, std::string* out) {
  const auto begin = [&] {
    if (!std::exchange(first, false)) out->append(indent, ' ');
  };
  const auto nested = [](const OrderedJson& v) { return v.is_structured() && !v.empty(); };
  if (!nested(value)) {
    absl::StrAppend(out, Scalar(value), "\n");
  } else if (value.is_array()) {
    for (const OrderedJson& item : value) {
      begin();
      *out += "- ";
      Write(item, indent + 2, true, out);
    }
  } else {
    for (const auto& [key, item] : value.items()) {
      begin();
      absl::StrAppend(out, IsPlain(key) ? key : Quoted(OrderedJson(key)), nested(item) ? ":\n" : ": ");
      Write(item, indent + 2, !nested(item), out);
    }
  }
}

}  // namespace

bool IsMachineReadable(const CommonFlags& common) {
  return common.output == "json" || common.output == "yaml";
}

size_t WidthOf(const CommonFlags& common) { return common.output == "wide" ? kUnbounded : kWidth; }

std::string JsonToYaml(const std::string& json) {
  const OrderedJson value = OrderedJson::parse(json, nullptr, false);
  if (value.is_discarded()) return json;
  std::string out;
  Write(value, 0, true, &out);
  return out;
}

std::string FormatMachineReadable(const std::string& json, const CommonFlags& common) {
  if (common.output == "yaml") return JsonToYaml(json);
  return !json.empty() && json.back() == '\n' ? json : json + "\n";
}

}  // namespace mainstay::ctl
