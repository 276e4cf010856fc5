#include "lib/base/json.h"

#include <cmath>

#include "absl/strings/str_cat.h"
#include "lib/base/json_object.h"
#include "lib/base/strings.h"

namespace mainstay {
namespace {

// Counts brackets outside strings, which is enough to bound the parser's recursion.
int MaxDepth(absl::string_view text) {
  int depth = 0, most = 0;
  bool in_string = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (in_string) {
      if (c == '\\')
        ++i;
      else if (c == '"')
        in_string = false;
    } else if (c == '"') {
      in_string = true;
    } else if (c == '{' || c == '[') {
      most = std::max(most, ++depth);
    } else if (c == '}' || c == ']') {
      --depth;
    }
  }
  return most;
}

template <typename J>
J ObjectOf(std::initializer_list<JsonField<J>> fields) {
  J out = J::object();
  for (const JsonField<J>& field : fields) out[field.key] = std::move(field.value);
  return out;
}

template <typename J>
std::string Dump(const J& json) {
  return json.dump(-1, ' ', false, J::error_handler_t::replace);
}

std::string Show(const Json& value) {
  if (value.is_object()) return "an object";
  if (value.is_array()) return absl::StrCat("an array of ", value.size());
  return Cut(Dump(value), 80);
}

}  // namespace

absl::StatusOr<Json> ParseJson(absl::string_view text, size_t max_bytes) {
  if (text.size() > max_bytes) {
    return absl::InvalidArgumentError(
        absl::StrCat("JSON has ", text.size(), " bytes, more than the ", max_bytes, " allowed"));
  }
  if (const int depth = MaxDepth(text); depth > kMaxJsonDepth) {
    return absl::InvalidArgumentError(
        absl::StrCat("JSON is nested ", depth, " deep, more than the ", kMaxJsonDepth, " allowed"));
  }
  try {
    return Json::parse(text.begin(), text.end());
  } catch (const Json::parse_error& error) {
    return absl::InvalidArgumentError(
        absl::StrCat("not JSON: error at byte ", error.byte, " of ", text.size()));
  } catch (const Json::out_of_range&) {  // which has no position
    return absl::InvalidArgumentError("not JSON: a number is too large for a double");
  }
}

Json SortedObject(std::initializer_list<JsonField<Json>> fields) { return ObjectOf(fields); }
OrderedJson OrderedObject(std::initializer_list<JsonField<OrderedJson>> fields) { return ObjectOf(fields); }

std::string DumpJson(const Json& json) { return Dump(json); }
std::string DumpJson(const OrderedJson& json) { return Dump(json); }

const Json* JsonView::Find(absl::string_view key) const {
  if (!value_->is_object()) return nullptr;
  const auto it = value_->find(std::string(key));
  return it == value_->end() || it->is_null() ? nullptr : &*it;
}

std::string JsonView::PathOf(absl::string_view key) const {
  return path_.empty() ? std::string(key) : absl::StrCat(path_, ".", key);
}

bool JsonView::Has(absl::string_view key) const { return Find(key) != nullptr; }

absl::Status JsonView::Wrong(absl::string_view key, absl::string_view want) const {
  if (!value_->is_object()) {
    return absl::InvalidArgumentError(absl::StrCat(path_, ": expected an object, got ", Show(*value_)));
  }
  const Json* v = Find(key);
  return absl::InvalidArgumentError(
      absl::StrCat(PathOf(key), ": expected ", want, ", got ", v == nullptr ? "nothing" : Show(*v)));
}

absl::StatusOr<std::string> JsonView::String(absl::string_view key, size_t max_bytes) const {
  const Json* v = Find(key);
  if (v == nullptr || !v->is_string()) return Wrong(key, "a string");
  const auto& s = v->get_ref<const std::string&>();
  if (s.size() > max_bytes) return Wrong(key, absl::StrCat("a string of at most ", max_bytes, " bytes"));
  return s;
}

absl::StatusOr<int64_t> JsonView::Int(absl::string_view key, int64_t min, int64_t max) const {
  const Json* v = Find(key);
  const bool fits = v != nullptr && v->is_number_integer() &&
                    (!v->is_number_unsigned() || v->get<uint64_t>() <= static_cast<uint64_t>(INT64_MAX));
  if (!fits || v->get<int64_t>() < min || v->get<int64_t>() > max) {
    return Wrong(key, absl::StrCat("a whole number from ", min, " to ", max));
  }
  return v->get<int64_t>();
}

absl::StatusOr<uint64_t> JsonView::Uint(absl::string_view key, uint64_t max) const {
  const Json* v = Find(key);
  const bool fits =
      v != nullptr && v->is_number_integer() && (v->is_number_unsigned() || v->get<int64_t>() >= 0);
  if (!fits || v->get<uint64_t>() > max) return Wrong(key, absl::StrCat("a whole number from 0 to ", max));
  return v->get<uint64_t>();
}

absl::StatusOr<bool> JsonView::Bool(absl::string_view key) const {
  const Json* v = Find(key);
  if (v == nullptr || !v->is_boolean()) return Wrong(key, "true or false");
  return v->get<bool>();
}

absl::StatusOr<double> JsonView::Number(absl::string_view key) const {
  const Json* v = Find(key);
  if (v == nullptr || !v->is_number() || !std::isfinite(v->get<double>())) return Wrong(key, "a number");
  return v->get<double>();
}

absl::StatusOr<JsonView> JsonView::Object(absl::string_view key) const {
  const Json* v = Find(key);
  if (v == nullptr || !v->is_object()) return Wrong(key, "an object");
  return JsonView(v, PathOf(key));
}

absl::StatusOr<std::vector<JsonView>> JsonView::Array(absl::string_view key, size_t max_size) const {
  const Json* v = Find(key);
  if (v == nullptr || !v->is_array() || v->size() > max_size) {
    return Wrong(key, absl::StrCat("an array of at most ", max_size));
  }
  std::vector<JsonView> out;
  out.reserve(v->size());
  for (size_t i = 0; i < v->size(); ++i) out.emplace_back(&(*v)[i], absl::StrCat(PathOf(key), "[", i, "]"));
  return out;
}

absl::StatusOr<std::vector<std::string>> JsonView::Strings(absl::string_view key, size_t max_size,
                                                           size_t max_bytes) const {
  auto items = Array(key, max_size);
  if (!items.ok()) return items.status();
  std::vector<std::string> out;
  out.reserve(items->size());
  for (const JsonView& item : *items) {
    if (!item.json().is_string() || item.json().get_ref<const std::string&>().size() > max_bytes) {
      return absl::InvalidArgumentError(absl::StrCat(item.path(), ": expected a string of at most ",
                                                     max_bytes, " bytes, got ", Show(item.json())));
    }
    out.push_back(item.json().get<std::string>());
  }
  return out;
}

absl::StatusOr<std::string> JsonView::StringOr(absl::string_view key, size_t max_bytes,
                                               absl::string_view otherwise) const {
  return value_->is_object() && !Has(key) ? absl::StatusOr<std::string>(std::string(otherwise))
                                          : String(key, max_bytes);
}

absl::StatusOr<int64_t> JsonView::IntOr(absl::string_view key, int64_t min, int64_t max,
                                        int64_t otherwise) const {
  return value_->is_object() && !Has(key) ? absl::StatusOr<int64_t>(otherwise) : Int(key, min, max);
}

absl::StatusOr<bool> JsonView::BoolOr(absl::string_view key, bool otherwise) const {
  return value_->is_object() && !Has(key) ? absl::StatusOr<bool>(otherwise) : Bool(key);
}

}  // namespace mainstay
