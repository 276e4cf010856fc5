// Parses one configuration value (duration, size, number, boolean, enum or string) into its protobuf field.
#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "agent/config/schema.h"
#include "google/protobuf/duration.pb.h"

namespace mainstay::agent::schema {
namespace {

using google::protobuf::Reflection;

std::string SetEnum(Message* m, const FieldDescriptor* f, const std::string& text) {
  const auto* type = f->enum_type();
  const std::vector<std::string> names = EnumNames(type);
  const std::string word = absl::AsciiStrToLower(absl::StripAsciiWhitespace(text));
  for (const std::string& name : names) {
    if (name != word) continue;
    for (int i = 0; i < type->value_count(); ++i) {
      if (absl::EndsWith(absl::AsciiStrToLower(type->value(i)->name()), "_" + name)) {
        m->GetReflection()->SetEnum(m, f, type->value(i));
        return "";
      }
    }
  }
  const std::string near = Nearest(text, names);
  return near.empty() ? "is unknown" : absl::StrCat("is unknown (did you mean ", near, "?)");
}

std::string SetDuration(Message* m, const FieldDescriptor* f, const std::string& text) {
  const auto d = ParseDurationText(text);
  uint64_t bare = 0;
  if (absl::SimpleAtoi(text, &bare) && bare != 0)
    return absl::StrCat("has no unit (did you mean ", text, "s?)");
  if (!d) return "is not a duration";
  auto* out = static_cast<google::protobuf::Duration*>(m->GetReflection()->MutableMessage(m, f));
  out->set_seconds(d->count() / 1000000000);
  out->set_nanos(static_cast<int32_t>(d->count() % 1000000000));
  return "";
}

}  // namespace

std::string SetScalar(Message* m, const FieldDescriptor* f, const std::string& text) {
  const Reflection* r = m->GetReflection();
  if (text.size() > kMaxText) return "is too long";
  if (IsDuration(f)) return SetDuration(m, f, text);
  switch (f->cpp_type()) {
    case FieldDescriptor::CPPTYPE_STRING:
      for (char c : text) {
        if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) return "holds a control character";
      }
      r->SetString(m, f, text);
      return "";
    case FieldDescriptor::CPPTYPE_ENUM:
      return SetEnum(m, f, text);
    case FieldDescriptor::CPPTYPE_BOOL: {
      bool value = false;
      if (absl::EqualsIgnoreCase(text, "on") || absl::EqualsIgnoreCase(text, "off")) {
        value = text.size() == 2;
      } else if (!absl::SimpleAtob(text, &value)) {
        return "is neither true nor false";
      }
      r->SetBool(m, f, value);
      return "";
    }
    case FieldDescriptor::CPPTYPE_INT32: {
      int32_t value = 0;
      if (!absl::SimpleAtoi(text, &value)) return "is not a whole number";
      r->SetInt32(m, f, value);
      return "";
    }
    case FieldDescriptor::CPPTYPE_UINT32: {
      uint32_t value = 0;
      if (!absl::SimpleAtoi(text, &value)) return "is not a whole number";
      r->SetUInt32(m, f, value);
      return "";
    }
    case FieldDescriptor::CPPTYPE_UINT64: {
      const auto value = ParseSize(text);
      if (!value) return "is not a size";
      r->SetUInt64(m, f, *value);
      return "";
    }
    default:
      return "has a type that the configuration cannot hold";
  }
}

}  // namespace mainstay::agent::schema
