// A PostgreSQL that only writes WAL: files in a pg_wal of its own, slots, promotions.
#ifndef MAINSTAY_TEST_UNIT_BACKUP_FAKE_PRIMARY_H_
#define MAINSTAY_TEST_UNIT_BACKUP_FAKE_PRIMARY_H_

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <random>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "lib/backup/postgres/primary.h"
#include "lib/backup/postgres/unarchived_wal.h"
#include "lib/engine/postgres/wal/lsn.h"
#include "lib/engine/postgres/wal/wal_records.h"
#include "test/store/storage_process.h"

namespace mainstay::backup {

inline constexpr uint64_t kTestSegment = 1 << 20;

class FakePrimary : public Primary {
 public:
  FakePrimary() : log_(3 * kTestSegment, '\0') { Write(100); }

  // ---- what a test does ----
  std::string wal() const { return dir_.path(); }
  const std::string& log() const { return log_; }  // from position 0 on
  void Write(size_t bytes, unsigned symbols = 8) {
    for (size_t i = 0; i < bytes; ++i) {
      const size_t at = log_.size() % kTestSegment;
      if (at == 0) address_ = log_.size();
      // Where a page's header has its address, of a file's first page.
      const bool header = at >= 8 && at < 16;
      log_ +=
          header ? static_cast<char>(address_ >> 8 * (at - 8)) : static_cast<char>('a' + rng_() % symbols);
    }
    Flush();
  }
  // This member got all of `old` up to `end`, with its slot as it was at `slot`, and leads now.
  void TakeOver(const FakePrimary& old, uint64_t end, const std::vector<Slot>& copy) {
    log_ = old.log_.substr(0, end);
    address_ = old.address_;
    history_ =
        old.history_ + absl::StrCat(old.timeline_, "\t", engine::postgres::FormatLsn(end), "\tno reason\n");
    for (const auto& file : std::filesystem::directory_iterator(old.wal())) {
      if (file.is_directory()) continue;
      const std::string name = file.path().filename();
      std::filesystem::copy_file(file.path(), dir_.path() + "/" + name,
                                 std::filesystem::copy_options::overwrite_existing);
    }
    timeline_ = old.timeline_ + 1;
    std::ofstream(absl::StrCat(wal(), "/", absl::StrFormat("%08X.history", timeline_))) << history_;
    flushed_ = end - end % kTestSegment;
    Flush();
    slots = copy;
  }
  // As a checkpoint does: nothing before the slots is kept.
  void RemoveOldWal() {
    uint64_t keep = log_.size();
    for (const Slot& slot : slots) keep = std::min(keep, slot.lost ? keep : slot.restart);
    for (uint64_t at = 0; at + kTestSegment <= keep; at += kTestSegment) {
      for (uint32_t t = 1; t <= timeline_; ++t)
        std::filesystem::remove(absl::StrCat(wal(), "/", engine::postgres::WalFileName(t, at, kTestSegment)));
    }
  }
  std::vector<Slot> slots;
  bool writable = true;
  std::string system_id = "7312";
  int server_version = 150020;
  int64_t now_ms = 1766535300000;

  // ---- Primary ----
  absl::StatusOr<PrimaryFacts> Probe(MonoTime) override {
    return PrimaryFacts{writable,     timeline_, log_.size(),    log_.size(), ++now_ms,
                        kTestSegment, system_id, server_version, slots};
  }
  absl::StatusOr<Slot> CreateSlot(const std::string& name, MonoTime) override {
    slots.push_back({name, log_.size(), false});
    return slots.back();
  }
  absl::Status DropSlot(const std::string& name, MonoTime) override {
    slots.erase(std::remove_if(slots.begin(), slots.end(), [&](const Slot& s) { return s.name == name; }),
                slots.end());
    return absl::OkStatus();
  }
  absl::Status AdvanceSlot(const std::string& name, uint64_t to, MonoTime) override {
    for (Slot& slot : slots) {
      if (slot.name != name) continue;
      if (std::min<uint64_t>(to, log_.size()) < slot.restart)  // as the server does
        return absl::FailedPreconditionError("cannot advance replication slot");
      slot.restart = std::min<uint64_t>(to, log_.size());
    }
    return absl::OkStatus();
  }
  absl::StatusOr<std::string> ReadSlot(const std::string& name, MonoTime) override {
    std::string file(200, '\0');
    return file.replace(0, 4, "\xA1\x1C\x05\x01").replace(16, name.size(), name);
  }
  absl::StatusOr<std::vector<std::string>> ListUnarchivedWal(MonoTime) override {
    std::vector<std::string> out;
    std::error_code none;
    for (const auto& file : std::filesystem::directory_iterator(wal() + "/" + kUnarchivedWalFolder, none))
      out.push_back(file.path().filename());
    return out;
  }
  absl::StatusOr<std::string> ReadWal(const std::string& file, uint64_t from, uint64_t bytes,
                                      MonoTime) override {
    std::ifstream in(wal() + "/" + file, std::ios::binary);
    std::string out(bytes, '\0');
    in.seekg(static_cast<std::streamoff>(from)).read(out.data(), static_cast<std::streamsize>(bytes));
    out.resize(static_cast<size_t>(in.gcount()));
    return out;
  }

 private:
  void Flush() {
    for (uint64_t at = flushed_ - flushed_ % kTestSegment; at < log_.size(); at += kTestSegment) {
      std::string file = log_.substr(at, kTestSegment);
      file.resize(kTestSegment, 'z');  // what an older use of the file left
      std::ofstream(absl::StrCat(wal(), "/", engine::postgres::WalFileName(timeline_, at, kTestSegment)),
                    std::ios::binary)
          << file;
    }
    flushed_ = log_.size();
  }

  store::TempDir dir_;
  std::mt19937 rng_{7};
  std::string log_;
  std::string history_;
  uint64_t address_ = 0;
  uint64_t flushed_ = 3 * kTestSegment;
  uint32_t timeline_ = 1;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_TEST_UNIT_BACKUP_FAKE_PRIMARY_H_
