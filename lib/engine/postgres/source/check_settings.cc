// The source's check (source/check.h): the settings that streaming needs, and those that stay behind.
#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/source/check_survey.h"
#include "lib/engine/postgres/source/link.h"
#include "lib/engine/postgres/sql/site_text.h"

namespace mainstay::engine::postgres {
namespace {

// $1: the prefix of this cluster's slot, which may exist already.
constexpr char kSourceStreaming[] =
    "SELECT current_setting('wal_level'), current_setting('max_wal_senders'),"
    " (SELECT count(*) FROM pg_stat_replication), current_setting('max_replication_slots'),"
    " (SELECT count(*) FROM pg_replication_slots), "
    " (SELECT count(*) FROM pg_replication_slots WHERE starts_with(slot_name, $1)),"
    " current_setting('synchronous_standby_names'), current_setting('max_slot_wal_keep_size'),"
    " current_setting('wal_log_hints')::bool OR current_setting('data_checksums')::bool";
enum StreamingColumn : int {
  kSourceWalLevel,
  kMostSenders,
  kUsedSenders,
  kMostSlots,
  kUsedSlots,
  kOurSlots,
  kSourceSyncNames,
  kSourceSlotCap,
  kRewindable
};

// Only numbers and keywords are shown: a text, such as archive_command, may hold a secret.
constexpr char kSourceChosen[] =
    "SELECT name, CASE WHEN vartype <> 'string' THEN current_setting(name) END FROM pg_settings"
    " WHERE source IN ('configuration file', 'command line', 'environment variable')"
    " AND setting IS DISTINCT FROM boot_val";
// What the session's own settings hide, and placeholders such as app.tenant.
constexpr char kSourceHidden[] =
    " UNION SELECT coalesce(s.name, f.name), NULL FROM pg_file_settings f"
    " LEFT JOIN pg_settings s ON lower(s.name) = lower(f.name) WHERE f.applied AND (s.name IS NULL"
    " OR s.source IN ('client', 'user', 'database', 'database user', 'session')"
    " AND f.setting IS DISTINCT FROM s.boot_val)";
constexpr char kSeesFileSettings[] =
    "SELECT has_table_privilege('pg_file_settings', 'SELECT')"
    " AND has_function_privilege('pg_show_all_file_settings()', 'EXECUTE')";

// Each column lists names, or is null.
constexpr char kSourceLeftovers[] =
    "SELECT (SELECT string_agg(name, ', ' ORDER BY name) FROM pg_settings WHERE setting NOT IN ('', '0')"
    " AND name IN ('primary_slot_name', 'recovery_min_apply_delay', 'recovery_target', 'recovery_target_lsn',"
    " 'recovery_target_name', 'recovery_target_time', 'recovery_target_xid') AND NOT pg_is_in_recovery()),"
    " (SELECT left(string_agg(slot_name::text, ', ' ORDER BY slot_name), 300) FROM pg_replication_slots"
    " WHERE slot_type = 'logical' AND NOT temporary),"
    " (SELECT count(subenabled) FROM pg_subscription WHERE subenabled)";

// Prefixes of what belongs to the source's machine, or what Mainstay presets for its own work.
constexpr absl::string_view kOfTheSourcesMachine[] = {"mainstay.",
                                                      "ssl",
                                                      "unix_socket_",
                                                      "cluster_name",
                                                      "lc_messages",
                                                      "dynamic_shared_memory_type",
                                                      "max_stack_depth",
                                                      "stats_temp_directory",
                                                      "logging_collector",
                                                      "log_destination",
                                                      "log_line_prefix",
                                                      "log_directory",
                                                      "log_file",
                                                      "log_rotation_",
                                                      "log_truncate_",
                                                      "max_replication_slots",
                                                      "superuser_reserved_connections",
                                                      "reserved_connections",
                                                      "wal_keep_size",
                                                      "max_slot_wal_keep_size",
                                                      "tcp_keepalives_",
                                                      "recovery_init_sync_method",
                                                      "synchronized_standby_slots",
                                                      "summarize_wal",
                                                      "wal_summary_keep_time"};

bool StaysBehind(const std::string& name, const std::string& value, bool logical) {
  const std::string lower = absl::AsciiStrToLower(name);
  if (ReasonOfProtected(lower) != nullptr) return false;
  for (const char* array : {kKeptSettings, kStandbyLimits}) {
    for (const absl::string_view kept : absl::StrSplit(array, absl::ByAnyChar("{,}")))
      if (absl::EqualsIgnoreCase(kept, name)) return false;
  }
  for (const absl::string_view prefix : kOfTheSourcesMachine)
    if (absl::StartsWith(lower, prefix)) return false;
  // initdb writes the first, and Mainstay presets the others.
  const std::string line = absl::StrCat(lower, "=", value);
  if (line == "shared_buffers=128MB" || line == "password_encryption=scram-sha-256" ||
      line == "compute_query_id=on")
    return false;
  return !logical || (line != "hot_standby_feedback=on" && line != "sync_replication_slots=on");
}

absl::Status SurveyStreaming(SourceSurvey* s) {
  MAINSTAY_ASSIGN_OR_RETURN(const Rows r, s->Sql(kSourceStreaming, {kSourceSlotPrefix}));
  if (r.text(0, kSourceWalLevel) == "minimal")
    s->Problem("The source has wal_level = minimal", "Set it to replica, and restart the source");
  const int64_t senders = r.number(0, kMostSenders), taken = r.number(0, kUsedSenders);
  if (!s->copied && senders - taken < 2) {
    s->Problem(absl::StrCat("A clone needs two WAL senders, but the source has max_wal_senders = ", senders,
                            " with ", taken, " in use"),
               absl::StrCat("Raise it to at least ", taken + 2, ", and restart the source"));
  }
  const int64_t slots = r.number(0, kMostSlots), used = r.number(0, kUsedSlots);
  if (used >= slots && !(s->copied && r.number(0, kOurSlots) > 0)) {
    s->Problem(
        absl::StrCat("This cluster needs a replication slot, but the source has max_replication_slots = ",
                     slots, " with ", used, " in use"),
        "Drop a slot that nothing needs, or raise the limit and restart the source");
  }
  if (absl::StrContains(r.text(0, kSourceSyncNames), '*')) {
    s->Problem(absl::StrCat("The source has synchronous_standby_names = '", r.text(0, kSourceSyncNames),
                            "', so this cluster would count as its synchronous standby"),
               "List the source's own standbys by name");
  }
  if (r.text(0, kSourceSlotCap) == "-1") {
    s->Warn(
        "The source has no max_slot_wal_keep_size, so this cluster's slot fills its disk if this cluster "
        "stops for long",
        "Set it at the source to what that disk can spare");
  }
  if (!r.truth(0, kRewindable)) {
    s->Warn(
        "The source has neither wal_log_hints nor data checksums, so pg_rewind cannot be used on its data: "
        "a server that diverges needs a new copy",
        "Set wal_log_hints = on at the source, and restart it");
  }
  return absl::OkStatus();
}

absl::Status SurveyLeftovers(SourceSurvey* s) {
  MAINSTAY_ASSIGN_OR_RETURN(const Rows r, s->Sql(kSourceLeftovers));
  if (!r.null(0, 0) && !s->mainstay) {
    s->Warn(absl::StrCat("The source has settings of an earlier recovery: ", r.text(0, 0),
                         ". As a standby it would obey them, and stop following this cluster"),
            "Remove them from its postgresql.conf and postgresql.auto.conf");
  }
  if (!r.null(0, 1)) {
    s->Warn(absl::StrCat("The source's logical replication slots are not copied: ", r.text(0, 1)),
            "Let their consumers catch up before the source stops. Create the slots here after the "
            "promotion, before applications write");
  }
  if (r.number(0, 2) > 0) {
    s->Warn("The source has enabled subscriptions, which start here with the promotion",
            "Let their publishers admit this cluster's members, or disable them");
  }
  return absl::OkStatus();
}

absl::Status SurveyChosenSettings(SourceSurvey* s) {
  MAINSTAY_ASSIGN_OR_RETURN(const Rows sees, s->Sql(kSeesFileSettings));
  const bool all = sees.truth(0, 0) && s->sees_settings;
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, s->Sql(absl::StrCat(kSourceChosen, all ? kSourceHidden : "",
                                                                 " ORDER BY 1 LIMIT 500")));
  const std::string* level = s->Configured("wal_level");
  const bool logical = level != nullptr && absl::EqualsIgnoreCase(*level, "logical");
  std::vector<std::string> behind;
  for (int i = 0; i < rows.size(); ++i) {
    const std::string name = rows.text(i, 0), value = rows.text(i, 1);
    // The libraries are a finding of their own.
    if (s->Configured(name) != nullptr || !StaysBehind(name, value, logical) ||
        name == "shared_preload_libraries")
      continue;
    behind.push_back(value.empty() ? name : absl::StrCat(name, " = ", value));
  }
  constexpr size_t kPerFinding = 25;
  for (size_t i = 0; i < behind.size(); i += kPerFinding) {
    const std::vector<std::string> some(
        behind.begin() + static_cast<ptrdiff_t>(i),
        behind.begin() + static_cast<ptrdiff_t>(std::min(behind.size(), i + kPerFinding)));
    s->Warn(absl::StrCat("These settings of the source will not apply here: ", SomeOf(some, kPerFinding)),
            "Put those that you need into postgresql.parameters");
  }
  if (!all) {
    s->NotChecked(absl::StrCat("The source's settings that the replication role cannot see",
                               s->sees_settings ? "" : ", such as shared_preload_libraries"),
                  s->mainstay ? "Compare postgresql.parameters of the two clusters" : kRunPrepare);
  }
  return absl::OkStatus();
}

}  // namespace

void SurveySettings(SourceSurvey* survey) {
  survey->Attempted("The settings that streaming needs", SurveyStreaming(survey));
  survey->Attempted("Recovery settings and logical replication", SurveyLeftovers(survey));
  survey->Attempted("The source's other settings", SurveyChosenSettings(survey));
}

}  // namespace mainstay::engine::postgres
