#include "agent/config/accepted.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "agent/config/accepted_places.h"
#include "agent/config/schema.h"
#include "agent/config/shared.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/base/write_if_changed.h"

namespace mainstay::agent {
namespace {

constexpr size_t kMaxAcceptedBytes = 1 << 20;

// The shared settings that were in force are saved next to the copy of the member's own file.
std::string SharedCopyPath(const std::string& path) {
  return absl::StrCat(absl::StripSuffix(path, ".yaml"), ".shared.yaml");
}

}  // namespace

std::string StateDir(const Config& config) {
  if (!config.state_dir.empty()) return config.state_dir;
  return DataDirOf(config).empty() ? "" : DirName(DataDirOf(config));
}

absl::Status KeepAccepted(const ConfigSource& source, const Config& config, const char* const* environment) {
  const std::string path = AcceptedPath(config.state_dir, DataDirOf(config));
  if (path.empty() || config.message == nullptr) return absl::OkStatus();
  ConfigSource now = source;
  // Validate the files again: they may have been edited since they were loaded.
  const absl::StatusOr<std::string> shared = ReadSharedSettings(SharedSettingsFile(*config.message));
  if (!shared.ok()) return absl::OkStatus();
  now.shared = *shared;
  if (source.file.empty())
    return LoadConfig(now, environment).ok() ? WriteIfChanged(SharedCopyPath(path), *shared)
                                             : absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text, schema::ReadConfigFile(source.file));
  if (!LoadConfigText(text, source.file, now, environment).ok()) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(WriteIfChanged(SharedCopyPath(path), *shared));
  MAINSTAY_RETURN_IF_ERROR(WriteIfChanged(path, text));
  NoteAcceptedPath(source.file, path, environment);
  return absl::OkStatus();
}

LoadedConfig LoadAccepted(const ConfigSource& source, LoadedConfig refused, const char* const* environment) {
  for (const std::string& path : AcceptedPlaces(source.file, refused.config, environment)) {
    ConfigSource kept = source;
    kept.shared = ReadFile(SharedCopyPath(path), kMaxAcceptedBytes).value_or("");
    LoadedConfig accepted = LoadConfig(kept, environment);  // when only the shared settings have an error
    const auto copy = ReadFile(path, kMaxAcceptedBytes);
    for (const ConfigSource* with : {&source, static_cast<const ConfigSource*>(&kept)})
      if (!accepted.ok() && copy.ok()) accepted = LoadConfigText(*copy, path, *with, environment);
    if (!accepted.ok()) continue;
    accepted.refused = refused.Problems();
    return accepted;
  }
  // An earlier version accepted a file with several YAML documents, and saved no copy.
  ConfigSource before = source;
  before.first_document_only = true;
  LoadedConfig accepted = LoadConfig(before, environment);
  if (!accepted.ok()) return refused;
  accepted.refused = refused.Problems();
  return accepted;
}

std::string RefusedWarning(const std::string& problems) {
  if (problems.empty()) return "";
  return absl::StrCat("The configuration has errors, so the last accepted one is in force. Correct it: ",
                      absl::StrReplaceAll(absl::StripTrailingAsciiWhitespace(problems), {{"\n", "; "}}));
}

}  // namespace mainstay::agent
