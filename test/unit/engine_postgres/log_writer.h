// Records and pages of PostgreSQL's write-ahead log, for what reads them.
#ifndef MAINSTAY_TEST_UNIT_ENGINE_POSTGRES_LOG_WRITER_H_
#define MAINSTAY_TEST_UNIT_ENGINE_POSTGRES_LOG_WRITER_H_

#include <string.h>

#include <algorithm>
#include <string>

#include "lib/engine/postgres/wal/wal_records.h"

namespace mainstay::engine::postgres {

inline constexpr uint64_t kFileOfLog = 1 << 20;
inline constexpr int64_t kNoonMs = 1798113600000;
inline constexpr int64_t kYear2000Ms = 946684800000;

// A log as the server writes it.
class LogWriter {
 public:
  explicit LogWriter(uint64_t start) : start_(start), at_(start) {}

  // Returns where the record begins.
  uint64_t Add(uint8_t manager, uint8_t operation, const std::string& data, const std::string& before = "",
               uint32_t transaction = 0) {
    std::string record(24, '\0');
    record += before;
    if (data.size() < 256) {
      record += '\xff';
      record += static_cast<char>(data.size());
    } else {
      const auto length = static_cast<uint32_t>(data.size());
      record += '\xfe';
      record.append(reinterpret_cast<const char*>(&length), sizeof length);
    }
    record += data;
    const auto length = static_cast<uint32_t>(record.size());
    memcpy(record.data(), &length, sizeof length);
    memcpy(record.data() + 4, &transaction, sizeof transaction);
    memcpy(record.data() + 8, &previous_, sizeof previous_);
    record[16] = static_cast<char>(operation);
    record[17] = static_cast<char>(manager);
    if (at_ % kWalPage == 0) BeginPage(0);
    const uint64_t begin = at_;
    for (size_t done = 0; done < record.size();) {
      if (at_ % kWalPage == 0) BeginPage(static_cast<uint32_t>(record.size() - done));
      const size_t now = std::min<size_t>(record.size() - done, kWalPage - at_ % kWalPage);
      Append(record.substr(done, now));
      done += now;
    }
    while (at_ % 8 != 0) Append(std::string(1, '\0'));
    previous_ = begin;
    return begin;
  }
  uint64_t Commit(int64_t unix_ms, const std::string& before = "") {
    return Add(1, 0x80, Number((unix_ms - kYear2000Ms) * 1000) + "and more", before);
  }
  void CommitOf(uint32_t transaction) { Add(1, 0, Number(int64_t{1}), "", transaction); }
  // pg_logical_emit_message
  void Message(uint32_t transaction, const std::string& prefix, const std::string& text) {
    Add(21, 0, Number(uint64_t{5}) + Number(prefix.size() + 1) + Number(text.size()) + prefix + '\0' + text,
        "", transaction);
  }
  void Probe(uint32_t transaction) {
    Message(transaction, "mainstay", "");
    CommitOf(transaction);
  }
  void Fill(size_t bytes) { Add(10, 0, std::string(bytes, '\xff')); }
  template <typename T>
  static std::string Number(T value) {
    return std::string(reinterpret_cast<const char*>(&value), sizeof value);
  }
  // The rest of this file is not used.
  void Switch() { Append(std::string(kFileOfLog - at_ % kFileOfLog, '\0')); }
  const std::string& bytes() const { return bytes_; }
  uint64_t start() const { return start_; }
  uint64_t end() const { return at_; }

 private:
  void BeginPage(uint32_t left) {
    std::string header(at_ % kFileOfLog == 0 ? 40 : 24, '\0');
    memcpy(header.data() + 8, &at_, sizeof at_);
    memcpy(header.data() + 16, &left, sizeof left);
    Append(header);
  }
  void Append(const std::string& bytes) {
    bytes_ += bytes;
    at_ += bytes.size();
  }
  const uint64_t start_;
  uint64_t at_;
  uint64_t previous_ = 0;
  std::string bytes_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_TEST_UNIT_ENGINE_POSTGRES_LOG_WRITER_H_
