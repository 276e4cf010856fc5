// The outside server that a cluster follows, or can be demoted to follow (docs/MOVING.md).
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SOURCE_OPTIONS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SOURCE_OPTIONS_H_

#include <memory>
#include <string>
#include <vector>

namespace mainstay::engine::postgres {

class SourceArchive;

// Another Mainstay cluster's backups.
struct SourceStorage {
  std::string cluster;  // "CLUSTER" or "CLUSTER/ARCHIVE"; "": the source is no archive
  std::string url, credentials, ca;
  std::string identity;  // file of the private key; "": not encrypted
};

struct SourceOptions {
  std::vector<std::string>
      addresses;  // host:port of its members, or of what stands before them; none: no source
  std::string sslmode = "verify-full";
  std::string ca;  // file of the authorities of its certificate
  SourceStorage storage;
  std::shared_ptr<SourceArchive> archive;  // reads `storage` for the engine; null without one

  bool configured() const { return !addresses.empty() || !storage.cluster.empty(); }
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SOURCE_OPTIONS_H_
