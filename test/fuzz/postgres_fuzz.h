// One input of the PostgreSQL parsers' fuzzer: a letter that picks the parser, then its text. Also used by
// the replay test.
#ifndef MAINSTAY_TEST_FUZZ_POSTGRES_FUZZ_H_
#define MAINSTAY_TEST_FUZZ_POSTGRES_FUZZ_H_

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/conf/passwords.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/datadir/progress.h"
#include "lib/engine/postgres/datadir/upgrade_files.h"
#include "lib/engine/postgres/datadir/upgrade_kit.h"
#include "lib/engine/postgres/sql/conninfo.h"
#include "lib/engine/postgres/sql/names.h"
#include "lib/engine/postgres/sql/site_text.h"
#include "lib/engine/postgres/sql/upgrade_output.h"
#include "lib/engine/postgres/wal/controldata.h"
#include "lib/engine/postgres/wal/history.h"
#include "lib/engine/postgres/wal/lsn.h"
#include "lib/engine/postgres/wal/wal_records.h"
#include "lib/engine/postgres/wal/wal_scan.h"

namespace mainstay::engine::postgres {

inline void FuzzCheck(bool good, const char* what) {
  if (good) return;
  fprintf(stderr, "postgres fuzz: %s\n", what);
  abort();
}

// `text` is the log's page at kStart, but for its address.
inline void FuzzWalScan(std::string text) {
  constexpr uint64_t kStart = 1 << 20;
  if (text.size() < 16) return;
  text.replace(8, sizeof kStart, reinterpret_cast<const char*>(&kStart), sizeof kStart);
  WalScan whole(1 << 20, 0, 0), halves = whole;
  whole.Write(kStart, text);
  halves.Write(kStart, text.substr(0, text.size() / 2));
  halves.Write(kStart + text.size() / 2, text.substr(text.size() / 2));
  whole.Finish();
  halves.Finish();
  const uint64_t end = kStart + text.size();
  FuzzCheck(whole.newest_ms() == halves.newest_ms() &&
                whole.OnlyProbes(kStart, end) == halves.OnlyProbes(kStart, end) &&
                whole.NoClientWrites(kStart, end) == halves.NoClientWrites(kStart, end),
            "the pieces of a log change what is read");
}

inline void FuzzNames(const std::string& text) {
  if (const auto id = ParseStandbyName(text); id.has_value()) {
    const auto name = StandbyName(*id);
    FuzzCheck(name.ok() && *name == text, "a standby name that was read is not the one written");
  }
  if (const auto site = ParseSiteText(text); site.has_value())
    FuzzCheck(ParseSiteText(SiteText(*site)) == site, "a site changed");
  if (const auto lsn = ParseLsn(text); lsn.has_value())
    FuzzCheck(ParseLsn(FormatLsn(*lsn)) == lsn, "a position changed");
  if (const auto at = ParseDatabaseAddress(text); at.ok())
    FuzzCheck(!at->host.empty() && at->port != 0, "half an address");
  // What is quoted comes back as one value, and nothing of it becomes a key.
  const std::string conninfo = "user=u x=" + QuoteConninfo(text) + " application_name=mine";
  if (text.find('\0') == std::string::npos) {
    FuzzCheck(ConninfoValue(conninfo, "x") == text, "a quoted value changed");
    FuzzCheck(ConninfoValue(conninfo, "application_name") == "mine",
              "a quoted value leaked into the next key");
  }
  ConninfoValue(text, "application_name");
}

inline void FuzzConf(const std::string& text) {
  (void)ParseRole(text);
  FuzzCheck(WithInclude(WithInclude(text)) == WithInclude(text), "the include is not written once");
  FuzzCheck(WithoutProtected(WithoutProtected(text)) == WithoutProtected(text),
            "protected parameters remain");
  Options options;
  options.member = "a";
  Settings settings;
  settings.parameters["work_mem"] = text;
  RoleState role;
  role.sync = "x";
  if (const auto conf = BuildConf({&options, &settings, 15}, role); conf.ok()) {
    const auto back = ParseRole(*conf);
    FuzzCheck(back.ok() && *back == role, "a value reached the role");
    FuzzCheck(conf->rfind("\nsynchronous_standby_names = 'x'\n") != std::string::npos,
              "a value reached an own parameter");
  }
}

class FuzzKitVisitor : public KitVisitor {
 public:
  absl::Status Directory(const std::string& path) override {
    FuzzCheck(!path.empty() && path[0] != '/' && path.find("..") == std::string::npos,
              "a path of a kit leaves its directory");
    return absl::OkStatus();
  }
  absl::Status Link(const std::string& path, const std::string& former_path) override {
    return Directory(path).ok() ? Directory(former_path) : absl::OkStatus();
  }
  absl::Status File(const std::string& path, uint64_t size) override {
    left_ = size;
    return Directory(path);
  }
  absl::Status Bytes(absl::string_view bytes) override {
    FuzzCheck(bytes.size() <= left_, "a file of a kit is longer than it says");
    left_ -= bytes.size();
    return absl::OkStatus();
  }

 private:
  uint64_t left_ = 0;
};

inline void FuzzKit(std::string text) {
  FILE* kit = fmemopen(text.data(), text.size(), "rb");
  if (kit == nullptr) return;
  FuzzKitVisitor visitor;
  ReadKit(kit, &visitor).IgnoreError();
  FuzzCheck(fclose(kit) == 0, "a kit in memory cannot be closed");
}

inline void FuzzPostgres(const uint8_t* data, size_t size) {
  if (size == 0) return;
  const std::string text(reinterpret_cast<const char*>(data) + 1, size - 1);
  switch (data[0]) {
    case 'h':
      if (const auto lineage = ParseHistory(7, text); lineage.ok()) {
        for (uint32_t timeline = 0; timeline < 9; ++timeline) {
          const bool short_one = Compare(*lineage, UINT64_MAX, timeline, 0).ancestor;
          const bool long_one = Compare(*lineage, UINT64_MAX - 1, timeline, UINT64_MAX).ancestor;
          FuzzCheck(short_one || !long_one, "longer data follow where shorter ones do not");
        }
      }
      break;
    case 'c':
      if (const auto c = ParseControlData(text); c.ok()) (void)c->CleanEnd();
      break;
    case 'd':
      if (const auto pid = ParsePidFile(text); pid.ok())
        FuzzCheck(pid->pid > 0, "a process id that kill(2) reads as a group");
      break;
    case 'w': {
      Options options;
      if (const auto p = ParsePasswords(text, options); p.ok())
        FuzzCheck(!p->superuser.empty() && !p->agent.empty() && !p->replication.empty(), "an empty password");
      break;
    }
    case 'i':
      if (const auto id = SystemIdOfPgControl(text); id.ok())
        FuzzCheck(!id->empty(), "an empty system identifier");
      break;
    case 'v':
      (void)MajorOfVersionText(text);
      break;
    case 'p': {
      ProgressReader reader;
      if (const auto p = reader.Add(text); p.has_value()) (void)ToText(*p);
      break;
    }
    case 'r': {
      const uint64_t limit = text.size() / 2;
      const auto all = ReadWalRecords(0, text, text.size(), 1 << 20);
      const auto half = ReadWalRecords(0, text.substr(0, limit), limit, 1 << 20);
      if (half.has_value()) FuzzCheck(half->end <= limit, "a record ends behind the limit");
      if (half.has_value() && all.has_value()) FuzzCheck(half->end <= all->end, "a longer log ends earlier");
      if (IsShutdownCheckpoint(text))
        FuzzCheck(!IsShutdownCheckpoint(text + "x"), "a record has two lengths");
      FuzzWalScan(text);
      break;
    }
    case 'f':
      FuzzConf(text);
      break;
    case 'k':
      FuzzKit(text);
      break;
    case 'u':
      for (const std::string& warning : PgUpgradeWarnings(text))
        FuzzCheck(!warning.empty() && warning.find('\n') == std::string::npos, "a warning is not one line");
      if (const auto repairs = ParseRepairs(text); repairs.ok())
        FuzzCheck(ParseRepairs(FormatRepairs(*repairs)) == repairs,
                  "the repairs change when they are stored");
      break;
    default:
      FuzzNames(text);
      break;
  }
}

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_TEST_FUZZ_POSTGRES_FUZZ_H_
