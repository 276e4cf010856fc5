#include "lib/engine/postgres/datadir/upgrade_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/datadir/tablespaces.h"
#include "lib/engine/postgres/datadir/volumes.h"
#include "lib/engine/postgres/datadir/wal_volume.h"
#include "lib/engine/postgres/sql/traits.h"

namespace mainstay::engine::postgres {
namespace {

constexpr char kAutoConf[] = "postgresql.auto.conf";

// Says something about these very data, or about one run of their server.
bool StaysBehind(absl::string_view name) {
  for (const absl::string_view prefix : {".", "postmaster.", "backup_", "tablespace_map", "core."})
    if (absl::StartsWith(name, prefix)) return true;
  for (const absl::string_view whole :
       {"pg_hba.conf", "pg_ident.conf", "current_logfiles", "lost+found", "core"})
    if (name == whole) return true;
  return absl::EndsWith(name, ".signal") || (absl::StartsWith(name, "mainstay.") && name != kConfName);
}

absl::Status LinkOrCopy(const std::string& from, const std::string& to) {
  using std::filesystem::copy_options;
  constexpr copy_options kWhole = copy_options::recursive | copy_options::copy_symlinks;
  std::error_code error;
  for (const copy_options how :
       {kWhole | copy_options::create_hard_links, kWhole}) {  // only its owner may link
    std::filesystem::remove_all(to, error);
    if (!error) std::filesystem::copy(from, to, how, error);
    if (!error) return absl::OkStatus();
  }
  return ErrnoStatus(error.value(), "copying", from);
}

// The directories of that major version in the folders of the data's tablespaces.
absl::StatusOr<std::vector<std::string>> TablespaceParts(const DataDir& dir, int major) {
  std::vector<std::string> out;
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Tablespace> tablespaces, LinkedTablespaces(dir.path()));
  for (const Tablespace& t : tablespaces) {
    const absl::StatusOr<std::vector<std::string>> names = NamesIn(t.folder);
    if (absl::IsNotFound(names.status())) {
      return absl::FailedPreconditionError(absl::StrCat("the agent cannot see the tablespace in ", t.folder,
                                                        ": mount its volume in the agent's container, too"));
    }
    MAINSTAY_RETURN_IF_ERROR(names.status());
    for (const std::string& name : *names)
      if (absl::StartsWith(name, absl::StrCat("PG_", major, "_")))
        out.push_back(absl::StrCat(t.folder, "/", name));
  }
  return out;
}

absl::Status RenameDurably(const std::string& from, const std::string& to) {
  if (rename(from.c_str(), to.c_str()) != 0) return ErrnoStatus(errno, "renaming", from);
  return SyncDir(DirName(to));
}

}  // namespace

std::string FormatRepairs(const Repairs& repairs) {
  std::string out = absl::StrCat("from ", repairs.former_version, "\n");
  for (const std::string& warning : repairs.warnings) absl::StrAppend(&out, "warning ", warning, "\n");
  for (const uint32_t file : repairs.files) absl::StrAppend(&out, file, "\n");
  return out + "end\n";
}

absl::StatusOr<Repairs> ParseRepairs(absl::string_view text) {
  const absl::Status damaged = absl::DataLossError(absl::StrCat(
      kRepairName,
      " in the data directory is damaged: copy it from another member, or reindex and delete it"));
  Repairs out;
  if (!absl::ConsumeSuffix(&text, "\nend\n")) return damaged;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    uint32_t file = 0;
    if (absl::ConsumePrefix(&line, "warning ")) {
      out.warnings.emplace_back(line);
    } else if (absl::SimpleAtoi(line, &file)) {
      out.files.insert(file);
    } else if (!absl::ConsumePrefix(&line, "from ") || !absl::SimpleAtoi(line, &out.former_version)) {
      return damaged;
    }
  }
  if (!IsKnownMajor(out.former_version / 10000)) return damaged;
  return out;
}

absl::StatusOr<Repairs> LoadRepairs(const std::string& data_dir) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text,
                            ReadFile(absl::StrCat(data_dir, "/", kRepairName), 256 << 20));
  return ParseRepairs(text);
}

bool IsServersOwn(absl::string_view name) {
  if (name == "PG_VERSION" || name == "base" || name == "global") return true;
  return absl::StartsWith(name, "pg_") && name != "pg_log" && !absl::StrContains(name, '.');
}

absl::Status CarryOwnFiles(const std::string& from, const std::string& to, absl::string_view more_settings) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> names, NamesIn(from));
  for (const std::string& name : names) {
    if (IsServersOwn(name) || StaysBehind(name) || name == kAutoConf) continue;
    MAINSTAY_RETURN_IF_ERROR(LinkOrCopy(absl::StrCat(from, "/", name), absl::StrCat(to, "/", name)));
  }
  absl::StatusOr<std::string> by_sql = ReadFile(absl::StrCat(from, "/", kAutoConf), kMaxConfBytes);
  if (absl::IsNotFound(by_sql.status())) by_sql = "";
  MAINSTAY_RETURN_IF_ERROR(by_sql.status());
  return AtomicWriteFile(absl::StrCat(to, "/", kAutoConf), absl::StrCat(*by_sql, more_settings),
                         {.mode = 0600});
}

std::string SettingsForUpgrade(int major) {
  return absl::StrCat(
      "\nsynchronous_standby_names = ''\narchive_mode = off\nmax_logical_replication_workers = 0\n"
      "max_slot_wal_keep_size = -1\nwal_keep_size = 0\nlogging_collector = off\nlog_destination = stderr\n"
      "lc_messages = C\ndefault_transaction_read_only = off\n",
      CopiesLogicalSlots(major) ? "synchronized_standby_slots = ''\nsummarize_wal = off\n" : "");
}

absl::Status CheckTablespacesFree(const DataDir& dir, int major) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> parts, TablespaceParts(dir, major));
  if (parts.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("the upgraded tablespace needs the directory ",
                                                    parts.front(), ", which exists: move it away"));
}

std::string UpgradedId(const DataDir& dir) {
  if (!Exists(dir.Upgraded() + kUpgradedFile)) return "";
  const DataDir upgraded(dir.Upgraded(), "");
  // In the middle of a swap that name belongs to the former data.
  return upgraded.Major().value_or(0) > dir.Major().value_or(0) ? upgraded.SystemId().value_or("") : "";
}

absl::Status EnableAgain(const DataDir& dir) {
  if (!dir.DisabledByUpgrade()) return absl::OkStatus();
  return RenameDurably(dir.In("global/pg_control.old"), dir.In("global/pg_control"));
}

absl::Status RetireFormer(const DataDir& dir) {
  std::vector<std::string> replaced = dir.OldDirectories();
  replaced.push_back(dir.Upgraded());
  for (const std::string& old : replaced) {
    if (!Exists(old + kLinkedFile)) continue;
    const std::string control = old + "/global/pg_control";
    if (Exists(control)) MAINSTAY_RETURN_IF_ERROR(RenameDurably(control, control + ".old"));
    if (!Exists(dir.Former())) MAINSTAY_RETURN_IF_ERROR(RenameDurably(old, dir.Former()));
  }
  return absl::OkStatus();
}

absl::Status RemoveOtherMajor(const DataDir& dir, const std::string& other, MonoTime deadline) {
  if (!Exists(other)) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(Remove(other + kUpgradedFile));
  MAINSTAY_ASSIGN_OR_RETURN(const int own, dir.Major());
  if (const int major = DataDir(other, "").Major().value_or(own); major != own) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> parts, TablespaceParts(dir, major));
    for (const std::string& part : parts) MAINSTAY_RETURN_IF_ERROR(RemovePath(part, deadline));
  }
  if (const std::string wal = LinkedWal(other); !wal.empty() && wal != LinkedWal(dir.path()))
    MAINSTAY_RETURN_IF_ERROR(RemoveWal(wal, deadline));
  return RemovePath(other, deadline);
}

absl::Status SyncPath(const std::string& path) {
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  return fd.valid() && fsync(fd.get()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, "syncing", path);
}

absl::Status SyncData(const std::string& data_dir) {
  std::vector<std::string> folders = {data_dir, data_dir + "/pg_wal"};
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Tablespace> tablespaces, LinkedTablespaces(data_dir));
  for (const Tablespace& t : tablespaces) folders.push_back(t.folder);
  for (const std::string& folder : folders) MAINSTAY_RETURN_IF_ERROR(SyncFileSystem(folder));
  return absl::OkStatus();
}

}  // namespace mainstay::engine::postgres
