#include "agent/shim/image.h"

#include <stdlib.h>
#include <unistd.h>

namespace mainstay::shimd {
namespace {

constexpr int kNewestMajor = 30;
constexpr int kOldestMajor = 13;

bool HasProgram(const char* dir, const char* name) {
  char path[1100];
  return Text(path, sizeof path).Add(dir).Add("/").Add(name).ok() && access(path, X_OK) == 0;
}

// Some images link only `postgres` into PATH.
bool HasServer(const Options& o, const char* dir) {
  return dir[0] == '/' && HasProgram(dir, o.server) &&
         (o.engine != Engine::kPostgresql || HasProgram(dir, "pg_controldata"));
}

bool Search(const Options& o, char* found, size_t size) {
  for (const char* path = getenv("PATH"); path != nullptr && *path != 0;) {
    const size_t n = strcspn(path, ":");
    if (Text(found, size).Add(path, n).ok() && HasServer(o, found)) return true;
    path += n + (path[n] == ':' ? 1 : 0);
  }
  constexpr const char* kAroundMajor[][2] = {
      {"/usr/lib/postgresql/", "/bin"}, {"/usr/pgsql-", "/bin"}, {"/usr/libexec/postgresql", ""}};
  for (int major = kNewestMajor; major >= kOldestMajor; --major) {
    char digits[24];
    for (const auto& around : kAroundMajor) {
      Text(found, size).Add(around[0]).Add(Decimal(major, digits)).Add(around[1]);
      if (HasServer(o, found)) return true;
    }
  }
  return false;
}

}  // namespace

void FindPrograms(Options* o) {
  static char found[512];
  if (o->mode != WantedMode::kContainer || HasProgram(o->bin_dir, o->server)) return;
  if (!Search(*o, found, sizeof found)) {
    Complain(o->server, " is neither in PATH nor in --bin-dir (Kubernetes: set image.binDir): ", o->bin_dir);
    return;
  }
  Complain(o->server, " is not in --bin-dir; using ", found);
  o->bin_dir = found;
}

}  // namespace mainstay::shimd
