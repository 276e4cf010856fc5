#include "lib/engine/postgres/text/own_conf.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "lib/base/file.h"
#include "lib/engine/postgres/text/conf.h"
#include "lib/engine/postgres/text/datadir.h"

namespace mainstay::engine::postgres {
namespace {

constexpr int kMaxDepth = 10;  // as the server's

// The presets that postgresql.conf may override. The others have their own setting (postgresql.slot_wal_cap),
// or Mainstay depends on them (logging).
constexpr const char* kOpen[] = {"max_connections",
                                 "max_worker_processes",
                                 "max_wal_senders",
                                 "max_replication_slots",
                                 "wal_level",
                                 "synchronous_commit",
                                 "tcp_keepalives_idle",
                                 "superuser_reserved_connections",
                                 "reserved_connections",
                                 "tcp_keepalives_count",
                                 "tcp_keepalives_interval",
                                 "recovery_init_sync_method"};

// name = value, name value, name = 'it''s' # a comment. An empty name: no such line.
std::pair<std::string, std::string> ParseLine(absl::string_view line) {
  line = absl::StripAsciiWhitespace(line);
  size_t n = 0;
  while (n < line.size() &&
         (absl::ascii_isalnum(static_cast<unsigned char>(line[n])) || line[n] == '_' || line[n] == '.'))
    ++n;
  std::pair<std::string, std::string> out(absl::AsciiStrToLower(line.substr(0, n)), "");
  line = absl::StripLeadingAsciiWhitespace(line.substr(n));
  if (absl::StartsWith(line, "=")) line = absl::StripLeadingAsciiWhitespace(line.substr(1));
  if (!absl::StartsWith(line, "'")) {
    out.second = std::string(line.substr(0, line.find_first_of(" \t#")));
    return out;
  }
  for (size_t i = 1; i < line.size(); ++i) {
    const bool escaped = (line[i] == '\'' || line[i] == '\\') && i + 1 < line.size() &&
                         (line[i] == '\\' || line[i + 1] == '\'');
    if (escaped) ++i;
    if (!escaped && line[i] == '\'') break;
    out.second.push_back(line[i]);
  }
  return out;
}

std::string PathFrom(const std::string& folder, const std::string& path) {
  return absl::StartsWith(path, "/") ? path : absl::StrCat(folder, "/", path);
}

void Read(const std::string& path, int depth, std::map<std::string, std::string>* out) {
  const auto text = ReadFile(path, kMaxConfBytes);
  if (!text.ok() || depth > kMaxDepth) return;
  for (const absl::string_view line : absl::StrSplit(*text, '\n')) {
    auto [name, value] = ParseLine(line);
    if (name.empty() || absl::StartsWith(value, "mainstay.")) continue;
    const std::string other = PathFrom(DirName(path), value);
    if (name == "include" || name == "include_if_exists") {
      Read(other, depth + 1, out);
    } else if (name == "include_dir") {
      std::vector<std::string> files;
      std::error_code error;
      for (std::filesystem::directory_iterator it(other, error), end; !error && it != end;
           it.increment(error)) {
        const std::string file = it->path().filename();
        if (absl::EndsWith(file, ".conf") && !absl::StartsWith(file, ".")) files.push_back(it->path());
      }
      std::sort(files.begin(), files.end());
      for (const std::string& file : files) Read(file, depth + 1, out);
    } else {
      (*out)[name] = std::move(value);
    }
  }
}

}  // namespace

std::map<std::string, std::string> ReadOwnConf(const std::string& data_dir) {
  std::map<std::string, std::string> out;
  Read(data_dir + "/postgresql.conf", 0, &out);
  return out;
}

void AddOwnSettings(const std::string& data_dir, std::map<std::string, std::string>* parameters) {
  const std::map<std::string, std::string> own = ReadOwnConf(data_dir);
  for (const char* name : kOpen) {
    const auto found = own.find(name);
    if (found == own.end() || found->second == PresetOf(name) ||
        !CheckParameter(name, found->second).what.empty())
      continue;
    const bool configured = std::any_of(parameters->begin(), parameters->end(),
                                        [&](const auto& p) { return absl::EqualsIgnoreCase(p.first, name); });
    if (!configured) parameters->insert(*found);
  }
}

std::string WithoutMissingIncludes(absl::string_view text, const std::string& data_dir) {
  std::vector<absl::string_view> kept;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const auto [name, value] = ParseLine(line);
    if ((name == "include" || name == "include_dir") && !Exists(PathFrom(data_dir, value)) &&
        !absl::StartsWith(value, "mainstay."))
      continue;
    kept.push_back(line);
  }
  return absl::StrJoin(kept, "\n");
}

}  // namespace mainstay::engine::postgres
