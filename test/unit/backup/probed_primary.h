// A primary whose WAL has real records, written as time passes on a clock of the test.
#ifndef MAINSTAY_TEST_UNIT_BACKUP_PROBED_PRIMARY_H_
#define MAINSTAY_TEST_UNIT_BACKUP_PROBED_PRIMARY_H_

#include <fstream>
#include <string>

#include "test/unit/backup/fake_primary.h"
#include "test/unit/engine_postgres/log_writer.h"

namespace mainstay::backup {

class ProbedPrimary : public FakePrimary, public Clock {
 public:
  ProbedPrimary() { Pass(Duration::zero()); }

  // The agent probes once in that time. What was added to `records` before is flushed with it.
  void Pass(Duration time) {
    now_ = now_ + time;
    now_ms += std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
    records.Probe(++transaction_);
    while (flushed_ < records.end()) {
      const uint64_t offset = flushed_ % kTestSegment;
      const uint64_t size = std::min(records.end() - flushed_, kTestSegment - offset);
      const std::string path = wal() + "/" + engine::postgres::WalFileName(1, flushed_, kTestSegment);
      if (offset == 0) std::ofstream(path, std::ios::binary) << std::string(kTestSegment, 'z');
      std::fstream(path, std::ios::binary | std::ios::in | std::ios::out)
          .seekp(static_cast<std::streamoff>(offset))
          .write(records.bytes().data() + (flushed_ - records.start()), static_cast<std::streamsize>(size));
      flushed_ += size;
    }
  }
  engine::postgres::LogWriter records{3 * kTestSegment};

  MonoTime Now() const override { return now_; }
  absl::StatusOr<PrimaryFacts> Probe(MonoTime) override {
    return PrimaryFacts{true, 1, flushed_, flushed_, now_ms, kTestSegment, "7312", 150020, slots};
  }
  absl::Status AdvanceSlot(const std::string&, uint64_t to, MonoTime) override {
    slots.at(0).restart = to;
    return absl::OkStatus();
  }

 private:
  MonoTime now_ = MonoTime::FromNanos(0);
  uint64_t flushed_ = records.start();
  uint32_t transaction_ = 1000;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_TEST_UNIT_BACKUP_PROBED_PRIMARY_H_
