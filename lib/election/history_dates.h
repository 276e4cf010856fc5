// Timestamps for the failover history in the record. The core has no wall clock and leaves them 0, so the
// code that reads and writes records for it fills them in.
//
//   Document document = dates.Encoded(record, UnixMillis());  // of each write
//   dates.Read(record, decoded.acquire_unix_ms);              // after each read
//
// Units: milliseconds since 1970, UTC; 0: not known.
#ifndef MAINSTAY_LIB_ELECTION_HISTORY_DATES_H_
#define MAINSTAY_LIB_ELECTION_HISTORY_DATES_H_

#include <cstdint>
#include <map>
#include <vector>

#include "lib/election/record.h"

namespace mainstay::election {

class HistoryDates {
 public:
  // Returns when a record of this epoch was first written.
  int64_t Writing(const Record& record, int64_t now_ms);
  // Dates read from the store replace those of attempted writes.
  void Read(const Record& record, int64_t acquire_unix_ms);
  void Fill(std::vector<HistoryEntry>* history) const;
  // Encodes the record with its dates. A renewal reuses the encoded state and so costs far less.
  Document Encoded(Record record, int64_t now_ms);

 private:
  void Bound();
  std::map<Epoch, int64_t> dates_;  // of the newest kMaxHistory epochs
  Record encoded_;                  // the last record encoded
  StateText text_;                  // the state text of encoded_
};

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_HISTORY_DATES_H_
