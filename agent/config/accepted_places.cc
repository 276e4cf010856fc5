#include "agent/config/accepted_places.h"

#include <dirent.h>
#include <pwd.h>
#include <stdio.h>
#include <unistd.h>

#include <algorithm>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "agent/config/schema.h"
#include "agent/config/section.h"
#include "lib/base/file.h"

namespace mainstay::agent {
namespace {

constexpr size_t kMaxNote = 4096;
constexpr size_t kMaxNoteName = 200;  // leaves room for the temporary name of an atomic write

// The value of `key` in one line, in block or flow style or JSON; "" without one.
std::string ValueIn(absl::string_view line, absl::string_view key) {
  for (size_t at = line.find(key); at != absl::string_view::npos; at = line.find(key, at + 1)) {
    if (at > 0 && !absl::StrContains(" \t{,\"'", line[at - 1])) continue;
    absl::string_view rest = line.substr(at + key.size());
    if (!absl::ConsumePrefix(&rest, "\"")) absl::ConsumePrefix(&rest, "'");
    rest = absl::StripLeadingAsciiWhitespace(rest);
    if (!absl::ConsumePrefix(&rest, ":")) continue;
    rest = absl::StripLeadingAsciiWhitespace(rest);
    const bool quoted = absl::ConsumePrefix(&rest, "\"") || absl::ConsumePrefix(&rest, "'");
    return std::string(absl::StripAsciiWhitespace(rest.substr(0, rest.find_first_of(quoted ? "\"'" : ",}"))));
  }
  return "";
}

// Searches line by line for `state_dir` and `data_dir`, which also works in invalid YAML.
std::string PathInText(absl::string_view text) {
  std::string state, data;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    if (absl::StartsWith(absl::StripLeadingAsciiWhitespace(line), "#")) continue;
    line = line.substr(0, line.find(" #"));
    if (std::string value = ValueIn(line, "state_dir"); !value.empty()) state = std::move(value);
    if (std::string value = ValueIn(line, "data_dir"); !value.empty()) data = std::move(value);
  }
  return AcceptedPath(state, data);
}

// Reads /etc/passwd directly: a directory service that hangs must not delay the agent.
std::string HomeOfUser() {
  const std::unique_ptr<FILE, int (*)(FILE*)> users(fopen("/etc/passwd", "re"), &fclose);
  passwd entry = {};
  passwd* found = nullptr;
  char text[4096];
  while (users != nullptr && fgetpwent_r(users.get(), &entry, text, sizeof text, &found) == 0) {
    if (entry.pw_uid == geteuid()) return entry.pw_dir;
  }
  return "";
}

// Returns "" if there is no such directory.
std::string NotesDir(const char* const* environment) {
  if (environment == nullptr) return "";
  for (; *environment != nullptr; ++environment) {
    absl::string_view value = *environment;
    if (absl::ConsumePrefix(&value, "XDG_STATE_HOME=") && absl::StartsWith(value, "/"))
      return absl::StrCat(value, "/mainstay");
  }
  const std::string home = HomeOfUser();
  return home.size() > 1 && home[0] == '/' ? home + "/.local/state/mainstay" : "";
}

std::string NoteName(const std::string& file) {
  char here[kMaxNote];
  const bool relative = !absl::StartsWith(file, "/");
  if (file.empty() || (relative && getcwd(here, sizeof here) == nullptr)) return "";
  const std::string name =
      absl::StrReplaceAll(relative ? absl::StrCat(here, "/", file) : file, {{"/./", "%"}, {"/", "%"}});
  return name.size() <= kMaxNoteName ? name : "";
}

std::string ReadNote(const std::string& path) {
  return std::string(absl::StripAsciiWhitespace(ReadFile(path, kMaxNote).value_or("")));
}

// Removes notes that point to a missing copy, or to `copy`, which now belongs to another file: two agents
// must not start from the same copy.
void RemoveOldNotes(const std::string& dir, const std::string& copy) {
  const std::unique_ptr<DIR, int (*)(DIR*)> notes(opendir(dir.c_str()), &closedir);
  while (const dirent* entry = notes == nullptr ? nullptr : readdir(notes.get())) {
    if (entry->d_name[0] == '.') continue;
    const std::string path = absl::StrCat(dir, "/", entry->d_name), noted = ReadNote(path);
    if (noted == copy || access(noted.c_str(), F_OK) != 0) unlink(path.c_str());
  }
}

}  // namespace

std::string AcceptedPath(const std::string& state_dir, const std::string& data_dir) {
  if (!state_dir.empty()) return state_dir + "/mainstay.accepted.yaml";
  return absl::StartsWith(data_dir, "/") ? data_dir + ".accepted.yaml" : "";
}

void NoteAcceptedPath(const std::string& file, const std::string& copy, const char* const* environment) {
  const std::string dir = NotesDir(environment), name = NoteName(file);
  if (dir.empty() || name.empty() || ReadNote(absl::StrCat(dir, "/", name)) == copy) return;
  // A read-only home is not an error: flags and environment can still name the location.
  if (!MakeDirs(dir, 0700).ok()) return;
  RemoveOldNotes(dir, copy);
  AtomicWriteFile(absl::StrCat(dir, "/", name), copy + "\n").IgnoreError();
}

std::vector<std::string> AcceptedPlaces(const std::string& file, const Config& refused,
                                        const char* const* environment) {
  std::vector<std::string> out;
  const auto add = [&out](const std::string& path) {
    if (!path.empty() && std::find(out.begin(), out.end(), path) == out.end()) out.push_back(path);
  };
  const std::string text = file.empty() ? "" : schema::ReadConfigFile(file).value_or("");
  add(PathInText(text));
  for (const EngineSection* section : kEngineSections)
    add(AcceptedPath(refused.state_dir, section->data_dir(refused)));
  // Use the note only if the file names no directory, because the data may have moved. Ignore an incomplete
  // last line: the file may be truncated.
  const std::string dir = NotesDir(environment), name = NoteName(file);
  if (!dir.empty() && !name.empty() && PathInText(text.substr(0, text.rfind('\n') + 1)).empty())
    add(ReadNote(absl::StrCat(dir, "/", name)));
  return out;
}

}  // namespace mainstay::agent
