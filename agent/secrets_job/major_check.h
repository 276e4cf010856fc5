// Whether PostgreSQL's programs in the values fit the data, before, during and after a major upgrade. It is
// postgresql.refuseMajor of the chart (_upgrade.tpl), for renderers that cannot see the cluster. No I/O.
#ifndef MAINSTAY_AGENT_SECRETS_JOB_MAJOR_CHECK_H_
#define MAINSTAY_AGENT_SECRETS_JOB_MAJOR_CHECK_H_

#include <string>

#include "absl/status/status.h"
#include "agent/secrets_job/release.h"

namespace mainstay::secrets_job {

// What the cluster tells of its versions. A text is empty, and a number 0, where nothing tells.
struct Versions {
  std::string image, tag;  // of the server, as installed
  int major = 0;
  std::string from;  // upgrade.from, as installed
  int from_major = 0;
  // The last upgrade in the lock's record.
  int recorded_from = 0;
  int recorded_data = 0;  // the version that it has left the data with
  std::string held;
};

// FailedPrecondition says which value to set. `name` is the cluster's.
absl::Status CheckMajor(const std::string& name, const InPlace& wanted, const Versions& have);

}  // namespace mainstay::secrets_job

#endif  // MAINSTAY_AGENT_SECRETS_JOB_MAJOR_CHECK_H_
