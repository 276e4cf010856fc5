// The interface of the lock's stores (file, ConfigMap, Lease): one document under a version, changed only by
// compare-and-swap. One conformance suite (test/conformance) runs on every implementation.
//
// Outcomes are exact, because safety rests on them (docs/ARCHITECTURE.md):
//   kOk        it happened, `version` is the new one (Read: the current one)
//   kConflict  it certainly did not happen: another version is there (Create: something is there)
//   kNotFound  it certainly did not happen: nothing is there
//   kUnknown   it may have happened, now or later: time-out, full disk, lost answer. Treat it as
//              neither success nor loss of the lock.
// A version is opaque: compare for equality only. It never repeats, also not after a deletion.
//
// Thread rules: every method may be called from any thread, blocks until `deadline` at the latest
// (BootClock).
#ifndef MAINSTAY_LIB_LEASE_STORE_H_
#define MAINSTAY_LIB_LEASE_STORE_H_

#include <optional>
#include <string>

#include "lib/base/time.h"
#include "lib/election/event.h"
#include "lib/election/record.h"

namespace mainstay::lease {

using election::Document;
using election::StoreOutcome;

struct StoreAnswer {
  StoreOutcome outcome = StoreOutcome::kUnknown;
  std::string version;
  Document document;   // Read and Await only
  std::string detail;  // what failed, on what, and what to do
};

class Store {
 public:
  virtual ~Store() = default;
  virtual StoreAnswer Read(MonoTime deadline) = 0;
  virtual StoreAnswer Create(const Document& document, MonoTime deadline) = 0;
  virtual StoreAnswer Update(const Document& document, const std::string& if_version, MonoTime deadline) = 0;
  // Blocks until the version differs from `seen` ("" = absent), Interrupt() is called, or `deadline`. True:
  // read again. Only a hint: it may wake spuriously or miss a change, so callers also read periodically. This
  // store's own writes during the wait may count as seen.
  virtual bool WaitChange(const std::string& seen, MonoTime deadline) = 0;
  // WaitChange, then the current content; nullopt at `deadline` or on an interrupt. A store whose watch
  // delivers the content answers without a read; others read, for at most `read_timeout`. Like WaitChange it
  // is a hint and may be stale. kUnknown: try again later.
  virtual std::optional<StoreAnswer> Await(const std::string& seen, MonoTime deadline,
                                           Duration read_timeout) {
    if (!WaitChange(seen, deadline)) return std::nullopt;
    return Read(BootClock().Now() + read_timeout);
  }
  // Makes a running or the next WaitChange or Await return soon.
  virtual void Interrupt() = 0;
  virtual std::string Describe() const = 0;  // "file:/run/mainstay/pg" for log and status
};

}  // namespace mainstay::lease

#endif  // MAINSTAY_LIB_LEASE_STORE_H_
