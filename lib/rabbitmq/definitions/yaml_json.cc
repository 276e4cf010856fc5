// yaml-cpp throws exceptions; none may leave this file.
#include "lib/rabbitmq/definitions/yaml_json.h"

#include <yaml-cpp/yaml.h>

#include <cmath>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "lib/base/plain_text.h"
#include "lib/base/strings.h"
#include "lib/yaml/one_document.h"

namespace mainstay::rabbitmq {
namespace {

absl::Status AtLine(const YAML::Mark& mark, absl::string_view what) {
  return absl::InvalidArgumentError(mark.is_null() ? std::string(what)
                                                   : absl::StrCat("line ", mark.line + 1, ": ", what));
}

bool IsNumber(const std::string& text) {
  return !text.empty() && text.find_first_not_of("0123456789+-.eE") == std::string::npos &&
         text.find_first_of("0123456789") != std::string::npos;
}

Json Scalar(const YAML::Node& node) {
  const std::string& text = node.Scalar();
  if (node.Tag() == "!") return text;  // in quotes, or a block
  if (text == "true" || text == "True" || text == "TRUE") return true;
  if (text == "false" || text == "False" || text == "FALSE") return false;
  int64_t whole = 0;
  double real = 0;
  if (IsNumber(text)) {
    if (absl::SimpleAtoi(text, &whole)) return whole;
    if (absl::SimpleAtod(text, &real) && std::isfinite(real)) return real;
  }
  return text;
}

class Converter {
 public:
  absl::StatusOr<Json> Convert(const YAML::Node& node, int depth) {
    if (depth > kMaxJsonDepth) return AtLine(node.Mark(), "nested too deeply");
    if (++values_ > kMaxYamlValues)
      return AtLine(node.Mark(), "too many values (check for nested YAML aliases)");
    if (!node.IsDefined() || node.IsNull()) return Json();
    if (node.IsScalar()) return Scalar(node);
    Json out = node.IsMap() ? Json::object() : Json::array();
    for (const auto& item : node) {
      if (!node.IsMap()) {
        auto value = Convert(item, depth + 1);
        if (!value.ok()) return value;
        out.push_back(*std::move(value));
        continue;
      }
      if (!item.first.IsScalar()) return AtLine(item.first.Mark(), "a key must be a string");
      const std::string& key = item.first.Scalar();
      if (out.contains(key)) return AtLine(item.first.Mark(), absl::StrCat(Cut(key, 80), " appears twice"));
      // {max-length:10} is a name without a value.
      if (item.second.IsNull() && item.first.Tag() != "!" && key.find_first_of(":= ") != std::string::npos)
        return AtLine(
            item.first.Mark(),
            absl::StrCat(Cut(key, 80), " has no value; write 'name: value', with a space after the colon"));
      auto value = Convert(item.second, depth + 1);
      if (!value.ok()) return value;
      out[key] = *std::move(value);
    }
    return out;
  }

 private:
  size_t values_ = 0;
};

}  // namespace

absl::StatusOr<Json> YamlToJson(const std::string& text) {
  if (text.size() > kMaxYamlBytes)
    return absl::InvalidArgumentError(absl::StrCat("has ", text.size(), " bytes; at most ", kMaxYamlBytes));
  try {
    int more = 0;
    const YAML::Node document = LoadOne(text, &more);
    if (more > 0)
      return absl::InvalidArgumentError(absl::StrCat("line ", more, " ", kMore, "; ", kMoreRemedy));
    return Converter().Convert(document, 0);
  } catch (const YAML::Exception& e) {
    const std::string why = WhyUnreadable(text, e.mark.is_null() ? 0 : e.mark.line + 1, false);
    return AtLine(e.mark, absl::StrCat("invalid YAML: ", Cut(e.msg, 200), why.empty() ? "" : "; ", why));
  }
}

}  // namespace mainstay::rabbitmq
