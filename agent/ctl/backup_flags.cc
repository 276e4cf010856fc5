#include "agent/ctl/backup_flags.h"

#include <CLI/CLI.hpp>

namespace mainstay::ctl {
namespace {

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

void AddRestoreWorker(CLI::App* app, BackupFlags* f) {
  AddWorker(app, f);
  app->add_option("--shim", f->shim)->group("");
  app->add_option("--data-dir", f->data_dir)->group("");
  app->add_option("--member", f->member)->group("");
  app->add_option("--prepared-by", f->prepared_by)->group("");
  app->add_flag("--forget", f->forget)->group("");
  app->add_option("--backup", f->backup)->group("");
}

void AddDumpVerbs(CLI::App* backup, BackupFlags* f, CommonFlags* common, std::string* verb) {
  CLI::App* dump = backup->add_subcommand(
      "dump",
      "make a logical dump now, from this standby: globals, and a file for pg_restore of each database");
  AddStorage(dump, f, common);
  AddFormat(dump, common);
  dump->add_option("--keep", f->keep, "then keep only this many of the newest dumps")
      ->check(CLI::Range(1, 100000))
      ->option_text("N");
  AddWorker(dump, f);
  dump->add_option("--shim", f->shim)->group("");
  dump->add_option("--data-dir", f->data_dir)->group("");
  dump->callback([verb] { *verb = "backup dump"; });
  CLI::App* fetch = backup->add_subcommand("fetch", "write the files of a logical dump into a directory");
  AddStorage(fetch, f, common);
  AddIdentity(fetch, f);
  fetch->add_option("dump", f->backup, "its id (default: the newest)");
  fetch->add_option("--to", f->to, "the directory; existing files are never overwritten")->required();
  fetch->callback([verb] { *verb = "backup fetch"; });
}

void AddDrillVerb(CLI::App* backup, BackupFlags* f, CommonFlags* common, std::string* verb) {
  CLI::App* drill = backup->add_subcommand(
      "drill", "restore the newest backup to a random second in another place, and check the data");
  AddStorage(drill, f, common);
  AddIdentity(drill, f);
  AddFormat(drill, common);
  drill->add_option("--in", f->to,
                    "a directory with room for the data; what is made there is deleted afterwards");
  drill->add_option("--bin-dir", f->bin_dir,
                    "PostgreSQL's programs, of the backup's major version; postgresql.bin_dir by default");
  drill->add_option("--superuser", f->user, "postgresql.superuser by default, or postgres");
  drill->add_option("--time", f->time, "this second instead of a random one");
  drill
      ->add_option(
          "--check", f->checks,
          "DATABASE=SQL, such as 'app=SELECT count(*) > 0 FROM orders': has to answer true; repeatable")
      ->allow_extra_args(false);
  drill->add_flag("--dump", f->with_dump, "also make the logical dump of the copy");
  drill->add_option("--keep", f->keep, "with --dump: then keep only this many of the newest dumps")
      ->check(CLI::Range(1, 100000))
      ->option_text("N");
  drill->add_option(
      "--every", f->every,
      "how often this runs, such as 168h: `mainstay status` warns when the next one is missing");
  drill->add_option("--recipient", f->recipients, "with --url: a public key to encrypt the dump for");
  drill->add_option("--shim", f->shim)->group("");
  drill->add_option("--data-dir", f->data_dir)->group("");
  drill->callback([verb] { *verb = "backup drill"; });
}

}  // namespace

void AddBackupVerbs(CLI::App* root, BackupFlags* f, CommonFlags* common, std::string* verb) {
  CLI::App* backup = root->add_subcommand("backup", "PostgreSQL: make a base backup now, from this member");
  AddStorage(backup, f, common);
  AddFormat(backup, common);
  backup->add_option(
      "--expire", f->expire,
      "before and after it, delete backups and WAL not needed to restore this far back, such as 720h");
  AddWorker(backup, f);
  backup->add_flag("--full", f->full,
                   "copy everything, not only what changed since the last one (PostgreSQL 17 and later)");
  backup->add_option("--archive", f->archive)->group("");
  backup->add_option("--data-dir", f->data_dir)->group("");
  backup->add_option("--full-interval", f->full_interval)->group("");
  backup->add_option("--rate", f->rate)->group("");
  backup->require_subcommand(0, 1);
  backup->callback([backup, verb] {
    if (backup->get_subcommands().empty()) *verb = "backup";
  });
  AddDumpVerbs(backup, f, common, verb);
  AddDrillVerb(backup, f, common, verb);
  CLI::App* list =
      backup->add_subcommand("list", "list base backups, dumps and the time ranges that can be restored");
  AddStorage(list, f, common);
  AddFormat(list, common);
  AddWorker(list, f);
  list->callback([verb] { *verb = "backup list"; });
  CLI::App* verify =
      backup->add_subcommand("verify", "read a base backup and all WAL after it, and compare checksums");
  AddStorage(verify, f, common);
  AddIdentity(verify, f);
  verify->add_option("backup", f->backup, "its id (default: the newest)");
  verify->callback([verb] { *verb = "backup verify"; });
  CLI::App* restore = root->add_subcommand("restore", "PostgreSQL: restore the data to a point in time");
  AddStorage(restore, f, common);
  AddIdentity(restore, f);
  restore->add_option("--time", f->time, "such as '2026-12-23 14:03:00Z'; the newest state by default");
  restore->add_option("--to", f->to, "the directory to make; existing files are never overwritten");
  restore->add_flag("--in-place", f->in_place,
                    "put this cluster back to --time; the cluster stays online until the data are swapped. "
                    "Run it beside the primary, or with --coordinator");
  restore->add_flag("-y,--yes", common->yes, "do not ask for confirmation");
  restore->add_flag("--dry-run", f->dry_run, "show what would be done, do nothing");
  AddRestoreWorker(restore, f);
  restore->callback([verb] { *verb = "restore"; });
}

bool IsBackupVerb(const std::string& verb) {
  for (const char* ours :
       {"backup", "backup drill", "backup dump", "backup fetch", "backup list", "backup verify", "restore"})
    if (verb == ours) return true;
  return false;
}

}  // namespace mainstay::ctl
