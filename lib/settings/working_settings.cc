#include "lib/settings/working_settings.h"

#include <utility>

#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/write_if_changed.h"

namespace mainstay {
namespace {

constexpr size_t kMaxSettingsBytes = 4 << 20;
constexpr size_t kMaxListEntries = 100'000;

}  // namespace

std::optional<WorkingSettings> LoadWorkingSettings(const std::string& path, absl::string_view list_key) {
  const auto text = ReadFile(path, kMaxSettingsBytes);
  const auto json = text.ok() ? ParseJson(*text, kMaxSettingsBytes) : absl::StatusOr<Json>(text.status());
  if (!json.ok() || !json->is_object()) return std::nullopt;
  const auto parameters = json->find("parameters");
  if (parameters == json->end() || !parameters->is_object()) return std::nullopt;
  WorkingSettings out;
  for (const auto& [name, value] : parameters->items()) {
    if (!value.is_string()) return std::nullopt;
    out.parameters[name] = value.get<std::string>();
  }
  if (list_key.empty()) return out;
  auto list = JsonView(&*json, "settings").Strings(list_key, kMaxListEntries, kMaxSettingsBytes);
  if (!list.ok()) return std::nullopt;
  out.list = *std::move(list);
  return out;
}

absl::Status SaveWorkingSettings(const std::string& path, absl::string_view list_key,
                                 const WorkingSettings& settings) {
  OrderedJson json;
  json["schema"] = 1;
  json["parameters"] = settings.parameters;
  if (!list_key.empty()) json[std::string(list_key)] = settings.list;
  return WriteIfChanged(path, DumpJson(json) + "\n");
}

}  // namespace mainstay
