#include "lib/backup/postgres/copy_settings.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <system_error>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/backup/postgres/restore.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/datadir/own_conf.h"
#include "lib/engine/postgres/sql/risks.h"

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
          absl::StrReplaceAll(absl::StripSuffix(absl::StripPrefix(value, "'"), "'"),
                              {{"''", "'"}, {"\\\\", "\\"}})};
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

// Filters the values of the parameters that list preload libraries.
struct LibraryFilter {
  const IsMissingLibrary& is_missing;
  std::string search_path;
  std::set<std::string> dropped;

  // The line that sets the parameter without its missing libraries; nullopt if the value may stay.
  std::optional<std::string> Rewrite(const std::string& name, const std::string& value) {
    if (name != "local_preload_libraries" && name != "shared_preload_libraries" &&
        name != "session_preload_libraries")
      return std::nullopt;
    const std::vector<std::string> all = engine::postgres::LibraryNames(value);
    std::vector<std::string> kept;
    for (const std::string& library : all) {
      if (is_missing(engine::postgres::PreloadedName(name, library), search_path)) {
        dropped.insert(absl::StrCat(library, " (", name, ")"));
      } else {
        kept.push_back(absl::StrCat("\"", library, "\""));
      }
    }
    if (kept.size() == all.size()) return std::nullopt;
    return absl::StrCat(name, " = ", QuoteSetting(absl::StrJoin(kept, ", ")));
  }
};

}  // namespace

absl::StatusOr<std::vector<std::string>> DropLibraries(const std::string& dir,
                                                       const IsMissingLibrary& is_missing) {
  const Parameters own = engine::postgres::ReadOwnConf(dir);
  const auto own_path = own.find("dynamic_library_path");
  LibraryFilter filter{is_missing, own_path == own.end() ? "$libdir" : own_path->second, {}};
  std::vector<std::pair<std::string, std::string>>
      generated;  // path and text, in the order that the server reads them
  for (const char* file : {engine::postgres::kConfName, "postgresql.auto.conf"}) {
    const std::string path = absl::StrCat(dir, "/", file);
    MAINSTAY_ASSIGN_OR_RETURN(const std::string text, ReadConfOrNothing(path));
    for (const absl::string_view line : absl::StrSplit(text, '\n'))
      if (auto [name, value] = AlteredParameter(line); name == "dynamic_library_path")
        filter.search_path = value;
    generated.emplace_back(path, text);
  }
  for (const auto& [path, text] : generated) {
    std::vector<std::string> lines = absl::StrSplit(text, '\n');
    for (std::string& line : lines) {
      const auto [name, value] = AlteredParameter(line);
      line = filter.Rewrite(name, value).value_or(line);
    }
    if (const std::string rewritten = absl::StrJoin(lines, "\n"); rewritten != text)
      MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(path, rewritten, {.mode = 0600}));
  }
  std::string overrides;  // the value may come from an included file, which need not be the restore's own
  for (const auto& [name, value] : own)
    if (const auto line = filter.Rewrite(name, value)) absl::StrAppend(&overrides, *line, "\n");
  if (!overrides.empty()) {
    MAINSTAY_ASSIGN_OR_RETURN(std::string conf, ReadConfOrNothing(dir + "/postgresql.conf"));
    absl::StrAppend(&conf, "\n# Without libraries that were missing at a restore.\n", overrides);
    if (engine::postgres::Exists(generated[0].first)) conf = engine::postgres::WithInclude(conf);
    MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(dir + "/postgresql.conf", conf, {.mode = 0600}));
  }
  return std::vector<std::string>(filter.dropped.begin(), filter.dropped.end());
}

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
