#include "agent/shim/image.h"

#include <stdlib.h>
#include <unistd.h>

namespace mainstay::shimd {
namespace {

constexpr int kNewestMajor = 30;
constexpr int kOldestMajor = 13;

// Scripts are written for the entry point of the official image, so they get its variables, its function
// docker_process_sql and its array psql. A script that is not executable is sourced there, too.
// The last line of standard output names the script that is running.
constexpr char kInitScripts[] = R"sh(set -e
PATH=$1:$PATH PGDATA=$2 PGHOST=$3 mainstay_dirs=$4: mainstay_list=
shift 4
while getopts lp:U:d: option; do
  case $option in l) mainstay_list=yes ;; p) PGPORT=$OPTARG ;; U) PGUSER=$OPTARG ;; d) PGDATABASE=$OPTARG ;; esac
done
POSTGRES_USER=$PGUSER POSTGRES_DB=$PGDATABASE OPTIND=1
export PATH PGDATA PGHOST PGPORT PGUSER PGDATABASE POSTGRES_USER POSTGRES_DB
set --
docker_process_sql() { psql -X -w -v ON_ERROR_STOP=1 -v VERBOSITY=terse "$@"; }
if [ -n "$BASH_VERSION" ]; then eval 'psql=(docker_process_sql)'; fi
mainstay_unpack() { "$1" -t "$mainstay_file"; "$1" -dc "$mainstay_file" | docker_process_sql; }
while [ -n "$mainstay_dirs" ]; do
  mainstay_dir=${mainstay_dirs%%:*} mainstay_dirs=${mainstay_dirs#*:}
  [ -n "$mainstay_dir" ] || continue
  if [ "$mainstay_dir" = /docker-entrypoint-initdb.d ]; then mainstay_image=yes; else mainstay_image=; fi
  if [ -z "$mainstay_image" ] || [ -e "$mainstay_dir" ]; then ls "$mainstay_dir/" >/dev/null; fi
  for mainstay_file in "$mainstay_dir"/*; do
    [ -f "$mainstay_file" ] || continue
    case $mainstay_image:$mainstay_file in
      *.sh | *.sql | *.sql.gz | *.sql.xz | *.sql.zst | :*) ;;
      *) continue ;; # as the entry point does: scripts may keep their data there
    esac
    echo "$mainstay_file"
    [ -z "$mainstay_list" ] || continue
    case $mainstay_file in
      *.sh) if [ -x "$mainstay_file" ]; then "$mainstay_file"; else . "$mainstay_file"; fi ;;
      *.sql) docker_process_sql -f "$mainstay_file" ;;
      *.sql.gz) mainstay_unpack gzip ;;
      *.sql.xz) mainstay_unpack xz ;;
      *.sql.zst) mainstay_unpack zstd ;;
      *) echo "its name does not end with .sql, .sql.gz, .sql.xz, .sql.zst or .sh" >&2; exit 64 ;;
    esac >/dev/null
  done
done
echo
)sh";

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

void ExecInitScripts(const Options& o, const char* const* args, const char* const* env) {
  const char* dirs = o.init_dirs;
  if (dirs == nullptr) dirs = o.mode == WantedMode::kContainer ? "/docker-entrypoint-initdb.d" : "";
  if (dirs[0] == 0) _exit(0);
  constexpr size_t kFixed = 8;
  const char* argv[kFixed + shim::wire::kMaxToolArgs + 1] = {
      "", "-c", kInitScripts, "init-scripts", o.bin_dir, o.paths.data_dir, o.private_socket_dir, dirs};
  for (size_t i = 0; args[i] != nullptr; ++i) argv[kFixed + i] = args[i];
  constexpr const char* kShells[] = {"/bin/bash", "/bin/sh"};
  for (const char* shell : kShells) {
    argv[0] = shell;
    execve(shell, const_cast<char* const*>(argv), const_cast<char* const*>(env));
  }
}

}  // namespace mainstay::shimd
