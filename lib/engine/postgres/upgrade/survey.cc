#include "lib/engine/postgres/upgrade/survey.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/engine/postgres/collation_check.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/primary_client.h"
#include "lib/engine/postgres/sql/names.h"
#include "lib/engine/postgres/sql/risks.h"
#include "lib/engine/postgres/sql/session_options.h"
#include "lib/engine/postgres/sql/site_text.h"
#include "lib/engine/postgres/sql/traits.h"
#include "lib/engine/postgres/sql/upgrade_rules.h"
#include "lib/engine/postgres/upgrade/limits.h"
#include "lib/engine/postgres/upgrade/unchecked.h"

namespace mainstay::engine::postgres {
namespace {

// Names of functions and operators resolve in pg_catalog: the sessions pin search_path.
constexpr char kClusterFormat[] =
    "SELECT (SELECT rolname FROM pg_roles WHERE oid = 10), pg_encoding_to_char(encoding), datcollate, "
    "datctype,"
    " current_setting('data_checksums')::bool, pg_size_bytes(current_setting('wal_segment_size')),"
    " (SELECT string_agg(subname, ', ') FROM pg_subscription), pg_is_in_recovery(),"
    // From 19 on, a logical slot raises the level by itself.
    " coalesce(current_setting('effective_wal_level', true), current_setting('wal_level')) = 'logical',"
    " (SELECT sum((pg_stat_file(d || '/' || f, true)).size)::int8"
    " FROM unnest('{pg_xact,pg_multixact/members,pg_multixact/offsets}'::text[]) d, pg_ls_dir(d) f),"
    " (SELECT max(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END"
    " - restart_lsn)::int8 FROM pg_replication_slots WHERE starts_with(slot_name, $1)),"
    " ARRAY(SELECT line_number FROM pg_hba_file_rules WHERE error IS NOT NULL)"
    " FROM pg_database WHERE datname = 'template0'";
enum FormatColumn : int {
  kInstaller,
  kTemplateEncoding,
  kTemplateCollate,
  kTemplateCtype,
  kHasChecksums,
  kSegmentBytes,
  kSubscriptionNames,
  kSurveyedStandby,
  kHasLogicalWal,
  kTransactionStatusBytes,
  kUnarchivedBytes,
  kUnusedHbaLines
};

// By tablespace: what the new cluster creates, and how many files are linked. A new index has two pages at most. A table
// with rows has two maps, and a file for each GB.
constexpr char kSizesByTablespace[] =
    "SELECT CASE WHEN t IN (1663, 1664) THEN 0 ELSE t END, sum(CASE WHEN oid >= 16384 THEN"
    " CASE WHEN relkind IN ('i', 'S') THEN 16384 ELSE 0 END"
    " WHEN relkind = 'r' AND relname <> 'pg_largeobject' THEN pg_total_relation_size(oid) ELSE 0 END)::int8,"
    " sum(1 + relpages / 131072 + CASE WHEN relkind IN ('r', 't', 'm') AND relpages > 0 THEN 2 ELSE 0 END)"
    " FILTER (WHERE oid >= 16384 OR relname = 'pg_largeobject')"
    " FROM pg_class, coalesce(nullif(reltablespace, 0), (SELECT dattablespace FROM pg_database"
    " WHERE datname = current_database())) t WHERE relkind IN ('r', 'i', 'S', 't', 'm') GROUP BY 1";
// What differs between members. The server keeps the slots that it has synchronized only as long as the primary does.
constexpr char kSlotsAndPrepared[] = R"sql(
SELECT string_agg(slot_name, ', ') FILTER (WHERE slot_type = 'logical'),
  string_agg(slot_name, ', ') FILTER (WHERE slot_type = 'physical' AND slot_name !~ '^(ms|mainstay)_'),
  string_agg(slot_name, ', ') FILTER (WHERE starts_with(slot_name, $1)),
  (SELECT string_agg(format('%L in %I', gid, database), ', ') FROM pg_prepared_xacts)
FROM (SELECT * FROM pg_replication_slots ORDER BY slot_name) s
WHERE NOT temporary AND NOT (pg_is_in_recovery() AND coalesce(to_jsonb(s) ->> 'synced', '') = 'true'))sql";
enum MemberColumn : int { kLogicalSlotNames, kUsersSlotNames, kSitesSlotNames, kPreparedNames };
// For some wrong options, such as clientcert=1, the server only logs the error: the row just has no type.
constexpr char kRefusedHbaLines[] =
    "SELECT string_agg(format('line %s (%s)', line_number, coalesce(error, 'an option is invalid')), ', ')"
    " FROM pg_hba_file_rules WHERE (error IS NOT NULL OR type IS NULL) AND line_number <> ALL ($1::int[])";
constexpr char kPrimarysAutoConf[] =
    "SELECT encode(pg_read_binary_file('postgresql.auto.conf', 0, $1::int8, true), 'hex') WHERE NOT "
    "pg_is_in_recovery()";
constexpr char kUpdatableExtensions[] =
    "SELECT string_agg(name, ', ' ORDER BY name) FROM pg_available_extensions WHERE installed_version <> "
    "default_version";

// With `recorded`, the versions are those with which the indexes were built, where the catalog has them.
absl::StatusOr<std::map<std::string, std::string>> ReadCollations(Connection* session, int former_major,
                                                                  bool recorded, MonoTime deadline) {
  const bool of_database = RecordsDatabaseCollations(former_major);
  const std::string sql = absl::StrCat(
      "SELECT format('the version of the collation %I', c.collname)", CollationsInUseSql(),
      " UNION ALL SELECT 'the sort order of the default collation', NULL, (", SampleOrderSql(), ")",
      of_database
          ? " UNION ALL SELECT 'the version of the default collation', datcollversion,"
            " pg_database_collation_actual_version(oid) FROM pg_database WHERE datname = current_database()"
          : "");
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows,
                            session->Query(sql.c_str(), {of_database ? "f" : "t"}, deadline));
  std::map<std::string, std::string> out;
  for (int i = 0; i < rows.size(); ++i)
    out[rows.text(i, 0)] = rows.text(i, recorded && !rows.null(i, 1) ? 1 : 2);
  return out;
}

void JudgeFormat(const Rows& rows, const LocalServer& live, UpgradeSurvey* survey) {
  if (!rows.null(0, kSubscriptionNames) && !UpgradeKeepsSubscriptions(live.major)) {
    survey->problems.push_back(
        absl::StrCat("The subscriptions ", Readable(rows.text(0, kSubscriptionNames)),
                     " would lose their position. Drop them, and create them again afterwards."));
  }
}

// Members have copies of each other's slots, and databases the same extensions.
void NoteOnce(std::string note, UpgradeSurvey* survey) {
  if (std::find(survey->notes.begin(), survey->notes.end(), note) == survey->notes.end())
    survey->notes.push_back(std::move(note));
}

absl::Status SurveyMember(Connection* session, const std::string& member, MonoTime deadline,
                          UpgradeSurvey* survey) {
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows,
                            session->Query(kSlotsAndPrepared, {kSourceSlotPrefix}, deadline));
  if (!rows.null(0, kLogicalSlotNames)) {
    survey->problems.push_back(absl::StrCat("On ", member, ", the logical replication slots ",
                                            rows.text(0, kLogicalSlotNames),
                                            " would be lost. Let their consumers finish, and drop them."));
  }
  if (!rows.null(0, kPreparedNames)) {
    survey->problems.push_back(
        absl::StrCat("These transactions are prepared: ", Cut(Readable(rows.text(0, kPreparedNames)), 400),
                     ". End them with COMMIT PREPARED or ROLLBACK PREPARED."));
  }
  if (!rows.null(0, kUsersSlotNames)) {
    NoteOnce(absl::StrCat("The physical slots ", rows.text(0, kUsersSlotNames),
                          " are dropped, and their users need a new copy."),
             survey);
  }
  if (!rows.null(0, kSitesSlotNames)) {
    NoteOnce(absl::StrCat("A site that follows this cluster (slot ", rows.text(0, kSitesSlotNames),
                          ") cannot follow it past the upgrade. Create it again with the new version."),
             survey);
  }
  return absl::OkStatus();
}

// The server reads the file for this view, and goes on using the lines that it has loaded.
absl::Status CheckHba(const LocalServer& rehearsed, const std::string& dir, Connection* session,
                      MonoTime deadline, UpgradeSurvey* survey) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string hba,
                            ReadFile(rehearsed.options.data_dir + "/pg_hba.conf", kMaxConfBytes));
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(dir + "/pg_hba.conf", hba, {.mode = 0600}));
  MAINSTAY_RETURN_IF_ERROR(rehearsed.Connect(session, "postgres", deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Rows refused,
                            session->Query(kRefusedHbaLines, {survey->unused_hba_lines}, deadline));
  if (!refused.null(0, 0)) {
    survey->problems.push_back(
        absl::StrCat("The new version refuses pg_hba.conf: ", Cut(Readable(refused.text(0, 0)), 400),
                     ". Correct postgresql.hba."));
  }
  return absl::OkStatus();
}

void NoteStaleObjects(const std::vector<StaleObject>& stale, const Options& options, UpgradeSurvey* survey) {
  std::map<std::pair<std::string, std::string>, std::vector<std::string>> names;  // by remedy and reason
  for (const StaleObject& o : stale) {
    const char* remedy =
        !o.is_index() ? kReviewRemedy
        : o.exclusion ? "Run REINDEX INDEX for each afterwards, which locks its table."
        : options.reindex_after_upgrade
            ? "Mainstay runs REINDEX INDEX CONCURRENTLY for each afterwards; until then queries may miss "
              "rows."
            : "Run REINDEX INDEX CONCURRENTLY for each afterwards; until then queries may miss rows.";
    names[{remedy, o.reason}].push_back(absl::StrCat("the ", o.kind, " ", o.Label()));
  }
  for (const auto& [key, objects] : names) {
    survey->notes.push_back(absl::StrCat("Since ", key.second, ", these may be stale: ",
                                         NameSome(objects, kMaxNamedInReport), ". ", key.first));
  }
}

}  // namespace

std::string StaleObject::Label() const { return Readable(absl::StrCat(name, " in ", database)); }

std::string NameSome(const std::vector<std::string>& names, size_t at_most) {
  const size_t named = std::min(names.size(), at_most);
  return absl::StrCat(absl::StrJoin(names.begin(), names.begin() + static_cast<ptrdiff_t>(named), ", "),
                      named < names.size() ? absl::StrCat(" and ", names.size() - named, " more") : "");
}

absl::StatusOr<std::vector<StaleObject>> FindStaleObjects(Connection* session, const std::string& database,
                                                          int former_version, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(
      const Rows rows,
      session->Query(StaleObjectsSql(former_version, session->server_version()).c_str(), {}, deadline));
  std::vector<StaleObject> out;
  out.reserve(static_cast<size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) {
    out.push_back({database, rows.text(i, kStaleKind), rows.text(i, kStaleName), rows.text(i, kStaleReason),
                   static_cast<uint32_t>(rows.number(i, kStaleFile)), rows.truth(i, kStaleValid),
                   rows.truth(i, kStaleExclusion), rows.number(i, kStaleTablespace),
                   static_cast<uint64_t>(rows.number(i, kStaleBytes))});
  }
  return out;
}

absl::Status SurveyOtherMembers(const Options& options, const std::vector<election::Member>& members,
                                const Canceller& canceller, MonoTime deadline, UpgradeSurvey* survey) {
  if (!survey->on_standby && !survey->slots_on_standbys) return absl::OkStatus();
  for (const election::Member& member : members) {
    if (member.name == options.member) continue;
    const MonoTime until = std::min(deadline, BootClock().Now() + 2 * options.connect_timeout);
    MAINSTAY_ASSIGN_OR_RETURN(const ConnectOptions login, ReplicationLogin(options, member));
    Connection session(&canceller);
    absl::Status asked = session.Connect(login, until);
    if (asked.ok()) asked = SurveyMember(&session, member.name, until, survey);
    if (absl::IsCancelled(asked)) return asked;
    if (asked.ok()) continue;
    survey->problems.push_back(absl::StrCat("It is unknown whether ", member.name,
                                            " has logical replication slots or prepared transactions (",
                                            Readable(asked.message()), "). Try again when it answers."));
  }
  return absl::OkStatus();
}

absl::Status FetchPrimarysSettings(const Options& options, const std::vector<election::Member>& members,
                                   const Canceller& canceller, MonoTime deadline, UpgradeSurvey* survey) {
  for (const election::Member& member : members) {
    if (member.name == options.member) continue;
    const MonoTime until = std::min(deadline, BootClock().Now() + 2 * options.connect_timeout);
    MAINSTAY_ASSIGN_OR_RETURN(const ConnectOptions login, ReplicationLogin(options, member));
    Connection session(&canceller);
    if (!session.Connect(login, until).ok()) continue;
    MAINSTAY_ASSIGN_OR_RETURN(const Rows file,
                              session.Query(kPrimarysAutoConf, {std::to_string(kMaxConfBytes)}, until));
    if (file.size() == 0) continue;
    survey->primarys_auto_conf = Unhex(file.view(0, 0));
    return absl::OkStatus();
  }
  survey->notes.emplace_back("No primary answered, so what ALTER SYSTEM has set there was not rehearsed.");
  return absl::OkStatus();
}

absl::Status LocalServer::Connect(Connection* session, const std::string& database, MonoTime deadline) const {
  session->Close();
  return session->Connect(
      {{"host", socket_dir},
       {"port", std::to_string(port)},
       {"dbname", database},
       {"user", role},
       {"passfile", options.password_file},
       {"application_name", "mainstay upgrade"},
       {"sslmode", "disable"},
       {"gssencmode", "disable"},
       {"client_encoding", "SQL_ASCII"},  // needs no conversion, which some encodings lack
       {"options",
        absl::StrCat(SessionOptions(major), SuperuserOptions(major),
                     " -c statement_timeout=0 -c lock_timeout=0 -c standard_conforming_strings=on")}},
      std::min(deadline, BootClock().Now() + std::chrono::seconds(30)));
}

absl::StatusOr<std::vector<std::string>> LocalServer::Databases(const Canceller& canceller,
                                                                MonoTime deadline) const {
  Connection session(&canceller);
  MAINSTAY_RETURN_IF_ERROR(Connect(&session, "postgres", deadline));
  MAINSTAY_ASSIGN_OR_RETURN(
      const Rows rows,
      session.Query("SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2", {},
                    deadline));
  std::vector<std::string> out;
  out.reserve(static_cast<size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) out.push_back(rows.text(i, 0));
  return out;
}

absl::StatusOr<UpgradeSurvey> SurveyForUpgrade(const LocalServer& live, int new_major,
                                               const Canceller& canceller, MonoTime deadline) {
  UpgradeSurvey survey;
  Connection session(&canceller);
  MAINSTAY_RETURN_IF_ERROR(live.Connect(&session, "postgres", deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Rows format, session.Query(kClusterFormat, {kArchiveSlotPrefix}, deadline));
  if (format.size() != 1)
    return absl::FailedPreconditionError("pg_upgrade needs the database template0: create it again");
  JudgeFormat(format, live, &survey);
  MAINSTAY_RETURN_IF_ERROR(SurveyMember(&session, live.options.member, deadline, &survey));
  MAINSTAY_RETURN_IF_ERROR(SurveyLostSettings(&session, deadline, &survey));
  MAINSTAY_RETURN_IF_ERROR(SurveyOrigins(&session, new_major, deadline, &survey));
  survey.installer = format.text(0, kInstaller);
  survey.on_standby = format.truth(0, kSurveyedStandby);
  survey.version = session.server_version();
  survey.slots_on_standbys = HasLogicalOnStandbys(live.major) && format.truth(0, kHasLogicalWal);
  survey.unused_hba_lines = format.text(0, kUnusedHbaLines);
  UpgradeSizes& sizes = survey.sizes;
  sizes.wal_segment = static_cast<uint64_t>(format.number(0, kSegmentBytes));
  sizes.transaction_status = static_cast<uint64_t>(format.number(0, kTransactionStatusBytes));
  if (live.options.settings.archives) {  // it is copied in whole segments
    sizes.unarchived_wal = static_cast<uint64_t>(std::max<int64_t>(0, format.number(0, kUnarchivedBytes))) +
                           2 * sizes.wal_segment;
  }
  survey.initdb = {"--encoding=" + format.text(0, kTemplateEncoding), "--locale=C",
                   "--lc-collate=" + format.text(0, kTemplateCollate),
                   "--lc-ctype=" + format.text(0, kTemplateCtype),
                   absl::StrCat("--wal-segsize=", sizes.wal_segment >> 20)};
  survey.checksums = format.truth(0, kHasChecksums);
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> databases, live.Databases(canceller, deadline));
  for (const std::string& database : databases) {
    MAINSTAY_RETURN_IF_ERROR(live.Connect(&session, database, deadline));
    MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, session.Query(kSizesByTablespace, {}, deadline));
    for (int i = 0; i < rows.size(); ++i) {
      sizes.created[rows.number(i, 0)] += static_cast<uint64_t>(rows.number(i, 1));
      sizes.files += static_cast<uint64_t>(rows.number(i, 2));
    }
    MAINSTAY_RETURN_IF_ERROR(SurveyLocks(&session, database, deadline, &survey));
    MAINSTAY_ASSIGN_OR_RETURN(survey.collations[database],
                              ReadCollations(&session, live.major, true, deadline));
  }
  return survey;
}

absl::Status CompareRehearsed(const LocalServer& rehearsed, const std::string& dir,
                              const Canceller& canceller, MonoTime deadline, UpgradeSurvey* survey) {
  const int former_major = survey->version / 10000;
  std::vector<StaleObject> stale;
  std::map<std::string, std::vector<std::string>> changed, updatable;  // what -> in which databases
  Connection session(&canceller);
  for (const auto& [database, before] : survey->collations) {
    MAINSTAY_RETURN_IF_ERROR(rehearsed.Connect(&session, database, deadline));
    MAINSTAY_ASSIGN_OR_RETURN(const auto after, ReadCollations(&session, former_major, false, deadline));
    for (const auto& [what, was] : before) {
      const auto is = after.find(what);
      if (is == after.end() || is->second == was || was.empty()) continue;
      changed[Readable(absl::StrCat(what, " changes from ", was, " to ",
                                    is->second.empty() ? "none" : is->second))]
          .push_back(Readable(database));
    }
    MAINSTAY_RETURN_IF_ERROR(SurveyMissingExtensions(&session, database, deadline, survey));
    MAINSTAY_ASSIGN_OR_RETURN(const Rows extensions, session.Query(kUpdatableExtensions, {}, deadline));
    if (!extensions.null(0, 0)) updatable[Readable(extensions.text(0, 0))].push_back(Readable(database));
    MAINSTAY_ASSIGN_OR_RETURN(const auto found,
                              FindStaleObjects(&session, database, survey->version, deadline));
    stale.insert(stale.end(), found.begin(), found.end());
    MAINSTAY_ASSIGN_OR_RETURN(
        const Rows steps,
        session.Query(OtherStepsSql(survey->version, session.server_version()).c_str(), {}, deadline));
    for (int i = 0; i < steps.size(); ++i) NoteOnce(steps.text(i, 0), survey);
  }
  MAINSTAY_RETURN_IF_ERROR(SurveySessionLibraries(&session, deadline, survey));
  NoteStaleObjects(stale, rehearsed.options, survey);
  for (const auto& [what, databases] : changed) {
    survey->problems.push_back(absl::StrCat(
        "Text indexes may become corrupt in ", absl::StrJoin(databases, ", "), ": ", what,
        ". Take the new version from the same operating system as the former one, as with the tag ",
        rehearsed.major, "-bookworm for ", former_major,
        "-bookworm. If `mainstay status` warns of a collation, do what it says first."));
  }
  for (const auto& [names, databases] : updatable) {
    survey->notes.push_back(absl::StrCat("Afterwards, run ALTER EXTENSION name UPDATE for ", names, " in ",
                                         absl::StrJoin(databases, ", "), "."));
  }
  return CheckHba(rehearsed, dir, &session, deadline, survey);
}

}  // namespace mainstay::engine::postgres
