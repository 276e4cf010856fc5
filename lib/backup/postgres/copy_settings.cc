#include "lib/backup/postgres/copy_settings.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <map>
#include <set>
#include <system_error>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/datadir/own_conf.h"

namespace mainstay::backup {
namespace {

namespace fs = std::filesystem;

using Parameters = std::map<std::string, std::string>;
using ServerDefault = std::pair<const char*, const char*>;

constexpr ServerDefault kArchiving[] = {{"archive_mode", "off"},
                                        {"archive_command", ""},
                                        {"archive_library", ""},
                                        {"archive_cleanup_command", ""},
                                        {"recovery_end_command", ""}};
constexpr ServerDefault kTls[] = {{"ssl", "off"},
                                  {"ssl_cert_file", "server.crt"},
                                  {"ssl_key_file", "server.key"},
                                  {"ssl_ca_file", ""},
                                  {"ssl_crl_file", ""},
                                  {"ssl_dh_params_file", ""}};

// ALTER SYSTEM writes lines of name = 'value'.
std::pair<std::string, std::string> AlteredParameter(absl::string_view line) {
  const std::pair<absl::string_view, absl::string_view> sides = absl::StrSplit(line, absl::MaxSplits('=', 1));
  const absl::string_view value = absl::StripAsciiWhitespace(sides.second);
  return {absl::AsciiStrToLower(absl::StripAsciiWhitespace(sides.first)),
          std::string(absl::StripSuffix(absl::StripPrefix(value, "'"), "'"))};
}

bool LacksTlsFile(const std::string& dir, const Parameters& parameters) {
  return std::any_of(std::begin(kTls) + 1, std::end(kTls), [&](const ServerDefault& file) {
    const auto set = parameters.find(file.first);
    const std::string path = set == parameters.end() ? file.second : set->second;
    return !path.empty() &&
           !engine::postgres::Exists(absl::StartsWith(path, "/") ? path : absl::StrCat(dir, "/", path));
  });
}

absl::StatusOr<std::string> ReadConfOrNothing(const std::string& path) {
  absl::StatusOr<std::string> text = ReadFile(path, engine::postgres::kMaxConfBytes);
  if (absl::IsNotFound(text.status())) return "";
  return text;
}

// Adds the values of ssl_cert_file and its like, whichever configuration file of `dir` has them.
absl::Status AddTlsFiles(const std::string& dir, std::set<std::string>* files) {
  std::vector<std::pair<std::string, std::string>> set;
  for (const auto& own : engine::postgres::ReadOwnConf(dir)) set.emplace_back(own);
  for (const char* name : {engine::postgres::kConfName, "postgresql.auto.conf"}) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::string text, ReadConfOrNothing(absl::StrCat(dir, "/", name)));
    for (const absl::string_view line : absl::StrSplit(text, '\n')) set.push_back(AlteredParameter(line));
  }
  for (const auto& [name, value] : set)
    if (absl::StartsWith(name, "ssl_") && absl::EndsWith(name, "_file")) files->insert(value);
  return absl::OkStatus();
}

// Copies the file, or the first link on the way to it, which may lead to a mounted Secret.
absl::Status CopyTlsFile(const fs::path& from, const fs::path& to, const fs::path& file) {
  std::error_code error;
  fs::path way;
  for (const fs::path& step : file) {
    way /= step;
    if (!fs::is_symlink(fs::symlink_status(from / way, error))) continue;
    MAINSTAY_RETURN_IF_ERROR(MakeDirs((to / way).parent_path(), 0700));
    fs::remove_all(to / way, error);
    if (!error) fs::copy_symlink(from / way, to / way, error);
    return error ? ErrnoStatus(error.value(), "linking", (to / way).string()) : absl::OkStatus();
  }
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text, ReadFile(from / file, engine::postgres::kMaxConfBytes));
  MAINSTAY_RETURN_IF_ERROR(MakeDirs((to / file).parent_path(), 0700));
  return AtomicWriteFile(to / file, text, {.mode = 0600});
}

// Sets `defaults` where the data directory's own files differ, and TLS's if its files are missing.
absl::StatusOr<std::vector<std::string>> ResetInherited(const std::string& dir,
                                                        std::vector<ServerDefault> defaults) {
  const std::string conf_path = dir + "/postgresql.conf", altered_path = dir + "/postgresql.auto.conf";
  MAINSTAY_ASSIGN_OR_RETURN(const std::string conf, ReadConfOrNothing(conf_path));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string altered, ReadConfOrNothing(altered_path));
  const std::vector<absl::string_view> lines = absl::StrSplit(altered, '\n', absl::SkipEmpty());
  Parameters inherited = engine::postgres::ReadOwnConf(dir);
  for (const absl::string_view line : lines) {
    auto [name, value] = AlteredParameter(line);
    inherited[name] = std::move(value);
  }
  if (LacksTlsFile(dir, inherited)) defaults.insert(defaults.end(), std::begin(kTls), std::end(kTls));
  std::vector<std::string> out;
  std::string overrides, kept;
  for (const auto& [name, value] : defaults) {
    const auto set = inherited.find(name);
    if (set == inherited.end() || set->second == value) continue;
    out.emplace_back(name);
    absl::StrAppend(&overrides, name, " = '", value, "'\n");
  }
  if (out.empty()) return out;
  // postgresql.auto.conf would also override the new cluster's own values, so its lines must go.
  for (const absl::string_view line : lines) {
    if (std::find(out.begin(), out.end(), AlteredParameter(line).first) == out.end())
      absl::StrAppend(&kept, line, "\n");
  }
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(altered_path, kept, {.mode = 0600}));
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(
      conf_path, absl::StrCat(conf, "\n# These were set for the cluster that was backed up.\n", overrides),
      {.mode = 0600}));
  return out;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> DropInheritedSettings(const std::string& dir) {
  return ResetInherited(dir, {std::begin(kArchiving), std::end(kArchiving)});
}

absl::StatusOr<std::vector<std::string>> KeepTlsFiles(const std::string& present,
                                                      const std::string& restored) {
  std::set<std::string> files = {"server.crt", "server.key"};
  MAINSTAY_RETURN_IF_ERROR(AddTlsFiles(present, &files));
  MAINSTAY_RETURN_IF_ERROR(AddTlsFiles(restored, &files));
  for (const std::string& name : files) {
    const fs::path file = (present / fs::path(name)).lexically_normal().lexically_relative(present);
    std::error_code error;
    if (file.empty() || *file.begin() == ".." || !fs::is_regular_file(present / file, error)) continue;
    MAINSTAY_RETURN_IF_ERROR(CopyTlsFile(present, restored, file));
  }
  return ResetInherited(restored, {});
}

}  // namespace mainstay::backup
