// The installed PostgreSQL binaries: checks their major version against the data, and runs pg_controldata.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_BINARIES_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_BINARIES_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/wal/controldata.h"
#include "lib/shim/client.h"

namespace mainstay::engine::postgres {

class Binaries {
 public:
  Binaries(const DataDir& dir, shim::Client& shim);

  absl::Status CheckVersions(MonoTime deadline);       // known, and the same for the data
  int checked_major() const { return binary_major_; }  // 0 before CheckVersions
  int ConfMajor() const;                               // of the binaries if known, else of the data

  absl::StatusOr<ControlData> ReadControlData(MonoTime deadline) {
    return ReadControlData(dir_.path(), deadline);
  }
  absl::StatusOr<ControlData> ReadControlData(const std::string& dir, MonoTime deadline);

 private:
  absl::StatusOr<int> BinaryMajor(MonoTime deadline);
  absl::Status CheckMajors(int binaries) const;

  const DataDir& dir_;
  shim::Client& shim_;

  int binary_major_ = 0;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_BINARIES_H_
