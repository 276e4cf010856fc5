// What a recovery needs, read from the write-ahead log while it is copied: how much of the log, as a recovery to a
// time stops at the first transaction that ended later; and settings with which the log was written.
//
//   WalScan scan(segment_bytes, backup_end, target_ms);
//   for each piece, in order: scan.Write(position, bytes);
//   if (scan.passed()) ...                // the rest of the log is not needed
//
// The format is that of PostgreSQL 13 to 18 with its default page of 8 KiB. What makes no sense is passed over until
// the next page.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_WAL_SCAN_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_WAL_SCAN_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/strings/string_view.h"
#include "lib/engine/postgres/text/controldata.h"

namespace mainstay::engine::postgres {

class WalScan {
 public:
  // Transactions count whose record begins at `from` or later. `target_ms`: Unix.
  WalScan(uint64_t segment, uint64_t from, int64_t target_ms)
      : segment_(segment), from_(from), target_ms_(target_ms) {}

  // The log from `position` on. Bytes that were there already are passed over; after a gap it starts over.
  void Write(uint64_t position, absl::string_view bytes);
  // The log ends there.
  void Finish();

  bool passed() const { return passed_; }           // one ended after the target
  int64_t newest_ms() const { return newest_ms_; }  // the last end of all; 0: none
  // Behind the record that ended the last file early; 0: it was not.
  uint64_t switched() const { return switched_; }
  // The most that any server had that wrote this log; of those whose settings changed within.
  const StandbyMinimums& minimums() const { return minimums_; }
  // The folders of CREATE TABLESPACE until the target, each with where its last record begins.
  const std::map<std::string, uint64_t>& tablespaces() const { return tablespaces_; }
  // The log ends with a record at `to`, and from `from` on it is what a server without clients writes: the agent's
  // probes, checkpoints, lists of running transactions, empty pages for the status of transactions.
  bool OnlyProbes(uint64_t from, uint64_t to) const;

 private:
  void ReadPage();
  // As much of the record as begins at `*at` in the page; `*at` is then behind it.
  void ReadPart(size_t* at);
  void ReadRecord(uint64_t end);
  void TrackProbes(bool continues, uint64_t end);

  const uint64_t segment_;
  const uint64_t from_;
  const int64_t target_ms_;
  std::string page_;
  uint64_t page_at_ = 0;
  // The record that is being read.
  bool known_ = false;                        // where records begin
  uint64_t begin_ = 0;                        // of the record
  uint64_t before_ = 0;                       // of the one before it; 0: not known
  uint32_t left_ = 0;                         // bytes that follow on later pages
  std::string head_;                          // its first bytes
  uint64_t probes_from_ = 0, probes_to_ = 0;  // the last records that OnlyProbes accepts, without a gap
  uint32_t probe_transaction_ = 0;            // of the last probe, whose commit follows
  bool passed_ = false;
  uint64_t switched_ = 0;
  int64_t newest_ms_ = 0;
  StandbyMinimums minimums_;
  std::map<std::string, uint64_t> tablespaces_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_WAL_SCAN_H_
