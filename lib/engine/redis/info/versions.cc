#include "lib/engine/redis/info/versions.h"

#include <tuple>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace mainstay::engine::redis {
namespace {

constexpr int kLastCommonFormat = 11;

bool AtLeast(const ServerVersion& version, int major, int minor) {
  return std::tie(version.major, version.minor) >= std::tie(major, minor);
}

}  // namespace

std::string ServerVersion::ToString() const { return absl::StrCat(valkey ? "Valkey " : "Redis ", text); }

ServerVersion ParseVersion(bool valkey, absl::string_view text) {
  ServerVersion out{valkey, 0, 0, std::string(text)};
  const std::vector<absl::string_view> parts = absl::StrSplit(text, '.');
  if (parts.size() < 2 || !absl::SimpleAtoi(parts[0], &out.major) || !absl::SimpleAtoi(parts[1], &out.minor))
    out.major = out.minor = 0;
  return out;
}

bool HasAofFolder(const ServerVersion& server) { return server.major == 0 || server.major >= 7; }

bool CutsItsReplicas(const ServerVersion& server) { return server.major != 0 && server.major < 7; }

bool HasProtectedMode(const ServerVersion& server) { return server.major == 0 || server.major >= 7; }

bool MayLoseVectorAttributes(const ServerVersion& server) { return !AtLeast(server, 8, 10); }

bool CanRead(const ServerVersion& server, const SavedBy& saved) {
  if (server.major == 0 || saved.format == 0) return true;  // unknown: let the server try
  if (saved.valkey_format) return server.valkey && server.major >= 9;
  if (server.valkey) return saved.format <= kLastCommonFormat;
  if (server.valkey != saved.writer.valkey) return AtLeast(server, 7, 2);
  return AtLeast(server, saved.writer.major, saved.writer.minor);
}

bool CanReplicate(const ServerVersion& replica, const ServerVersion& primary) {
  if (replica.valkey == primary.valkey) return AtLeast(replica, primary.major, primary.minor);
  // The two parted at 7.2.
  return replica.valkey ? !AtLeast(primary, 7, 3) : !AtLeast(primary, 8, 0) && AtLeast(replica, 7, 2);
}

}  // namespace mainstay::engine::redis
