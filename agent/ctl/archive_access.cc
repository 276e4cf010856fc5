#include "agent/ctl/archive_access.h"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include <CLI/CLI.hpp>
#include <ostream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "agent/config/no_backups.h"
#include "agent/ctl/backup_user.h"
#include "agent/ctl/output_format.h"
#include "agent/ctl/table.h"
#include "lib/backup/decrypting_store.h"
#include "lib/backup/patient_store.h"
#include "lib/backup/postgres/restore_plan.h"
#include "lib/base/result.h"

namespace mainstay::ctl {

int FailVerb(const std::string& verb, const absl::Status& status, const Program& program) {
  *program.err << "mainstay " << verb << ": " << Printable(std::string(status.message())) << "\n";
  switch (status.code()) {
    case absl::StatusCode::kInvalidArgument:
      return kExitUsage;
    case absl::StatusCode::kOutOfRange:
    case absl::StatusCode::kNotFound:
      return kExitRefused;
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
      return kExitUnreachable;
    default:
      return kExitFailed;
  }
}

int FailRestore(const absl::Status& status, const Program& program) {
  if (!absl::IsDataLoss(status)) return FailVerb("restore", status, program);
  const std::string advised = std::string(status.message()) +
                              ". An earlier --time may use an older backup; if the cluster still runs, "
                              "`mainstay backup --full` makes a new one";
  return FailVerb("restore", absl::DataLossError(advised), program);
}

absl::StatusOr<Archive> OpenArchive(const BackupFlags& flags, const CommonFlags& common, bool needs_config,
                                    const Program& program) {
  Archive out;
  const bool told = !flags.url.empty() && !flags.cluster.empty();
  if (const std::string file = FindConfigFile(common, program); needs_config || (!told && !file.empty())) {
    agent::LoadedConfig loaded = agent::LoadConfig({.file = file, .flags = {}}, program.environment);
    if (!loaded.ok()) {
      const bool denied = absl::StrContains(loaded.Problems(), "Permission denied");
      return absl::InvalidArgumentError(absl::StrCat(
          denied ? "run this as the database's user; this one cannot read the configuration: " : "",
          loaded.Problems()));
    }
    out.config = std::move(loaded.config);
    out.cluster = out.config->cluster;
    out.options = {out.config->backup.url, out.config->backup.credentials, out.config->backup.ca};
  }
  if (needs_config && !flags.dry_run) MAINSTAY_RETURN_IF_ERROR(CheckUserOfData(out));
  if (needs_config && !flags.in_place && flags.url.empty())
    MAINSTAY_RETURN_IF_ERROR(agent::CheckMayBackUp(*out.config));
  if (!flags.cluster.empty()) out.cluster = flags.cluster;
  if (!flags.url.empty()) out.options = {flags.url, flags.credentials, flags.ca};
  if (out.cluster.empty() || out.options.url.empty()) {
    return absl::InvalidArgumentError(
        "no archive is known; set backup.url in the configuration, or give --url and --cluster");
  }
  MAINSTAY_ASSIGN_OR_RETURN(const backup::ArchiveName name, backup::ParseArchiveName(out.cluster));
  out.cluster = name.cluster;
  out.id = name.archive;
  MAINSTAY_ASSIGN_OR_RETURN(out.store, store::OpenObjectStore(out.options));
  out.store = backup::WithTimeForEachRequest(std::move(out.store));
  const bool usual = flags.identity.empty() && out.config;
  MAINSTAY_ASSIGN_OR_RETURN(
      out.store,
      backup::ReadEncrypted(std::move(out.store), usual ? out.config->restore.identity : flags.identity));
  return out;
}

std::string LeftOutLines(const std::string& id, const std::vector<std::string>& left_out) {
  std::string out;
  for (const std::string& what : left_out) absl::StrAppend(&out, id, " leaves out ", Printable(what), ".\n");
  return out;
}

void YieldToDatabase() { setpriority(PRIO_PROCESS, 0, 10); }

void BecomeWorker() {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  YieldToDatabase();
}

// Hidden options that an agent passes to its worker process.
void AddWorker(CLI::App* app, BackupFlags* f) {
  app->add_flag("--worker", f->worker)->group("");
  app->add_option("--host", f->host)->group("");
  app->add_option("--port", f->port)->group("");
  app->add_option("--user", f->user)->group("");
  app->add_option("--password-file", f->password_file)->group("");
  app->add_option("--recipient", f->recipients)->group("");
}

void AddStorage(CLI::App* app, BackupFlags* f, CommonFlags* common) {
  app->add_option("--config", common->config_file,
                  "the agent's configuration file; its backup settings are used");
  app->add_option("--url", f->url,
                  "another storage, such as file:///DIRECTORY or s3://BUCKET/PREFIX (docs/BACKUP.md)");
  app->add_option("--credentials", f->credentials, "with --url: the directory of the credentials");
  app->add_option("--ca", f->ca, "with --url: the storage's CA file");
  app->add_option("--cluster", f->cluster,
                  "CLUSTER or CLUSTER/ARCHIVE to read (default: the configuration's cluster)");
}

void AddIdentity(CLI::App* app, BackupFlags* f) {
  app->add_option("--identity", f->identity,
                  "file with the private key of an encrypted archive; restore.identity by default");
}

void AddFormat(CLI::App* app, CommonFlags* common) {
  app->add_option("-o,--output", common->output, "text, wide, json or yaml")
      ->check(CLI::IsMember({"text", "wide", "json", "yaml"}))
      ->capture_default_str();
}

}  // namespace mainstay::ctl
