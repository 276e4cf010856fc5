#include "lib/engine/postgres/upgrade_survey.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/engine/postgres/collation_check.h"
#include "lib/engine/postgres/sql/risks.h"
#include "lib/engine/postgres/sql/session_options.h"
#include "lib/engine/postgres/sql/traits.h"

namespace mainstay::engine::postgres {
namespace {

// Names of functions and operators resolve in pg_catalog: the sessions pin search_path.
constexpr char kClusterFormat[] =
    "SELECT (SELECT rolname FROM pg_roles WHERE oid = 10), pg_encoding_to_char(encoding), datcollate, "
    "datctype,"
    " current_setting('data_checksums')::bool, pg_size_bytes(current_setting('wal_segment_size')),"
    " (SELECT string_agg(slot_name, ', ') FROM pg_replication_slots WHERE slot_type = 'logical' AND NOT "
    "temporary),"
    " (SELECT string_agg(slot_name, ', ') FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT "
    "temporary"
    " AND slot_name !~ '^(ms|mainstay)_'), (SELECT string_agg(subname, ', ') FROM pg_subscription),"
    " (SELECT string_agg(format('%L in %I', gid, database), ', ') FROM pg_prepared_xacts)"
    " FROM pg_database WHERE datname = 'template0'";
enum FormatColumn : int {
  kInstaller,
  kTemplateEncoding,
  kTemplateCollate,
  kTemplateCtype,
  kHasChecksums,
  kSegmentBytes,
  kLogicalSlotNames,
  kUsersSlotNames,
  kSubscriptionNames,
  kPreparedNames
};

constexpr char kCatalogBytes[] =
    "SELECT sum(pg_total_relation_size(oid))::int8 FROM pg_class WHERE relkind = 'r' AND oid < 16384"
    " AND relname <> 'pg_largeobject'";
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
  if (const std::string installer = Readable(rows.text(0, kInstaller)); installer != live.options.superuser) {
    survey->problems.push_back(absl::StrCat("pg_upgrade must log in as the role that created the cluster, ",
                                            installer, ". Set postgresql.superuser to that role."));
  }
  if (!rows.null(0, kLogicalSlotNames)) {
    survey->problems.push_back(absl::StrCat("The logical replication slots ", rows.text(0, kLogicalSlotNames),
                                            " would be lost. Let their consumers finish, and drop them."));
  }
  if (!rows.null(0, kSubscriptionNames) && !UpgradeKeepsSubscriptions(live.major)) {
    survey->problems.push_back(
        absl::StrCat("The subscriptions ", Readable(rows.text(0, kSubscriptionNames)),
                     " would lose their position. Drop them, and create them again afterwards."));
  }
  if (!rows.null(0, kPreparedNames)) {
    survey->problems.push_back(
        absl::StrCat("These transactions are prepared: ", Cut(Readable(rows.text(0, kPreparedNames)), 400),
                     ". End them with COMMIT PREPARED or ROLLBACK PREPARED."));
  }
  if (!rows.null(0, kUsersSlotNames)) {
    survey->notes.push_back(absl::StrCat("The physical slots ", rows.text(0, kUsersSlotNames),
                                         " are dropped, and their users need a new copy."));
  }
}

}  // namespace

absl::Status LocalServer::Connect(Connection* session, const std::string& database, MonoTime deadline) const {
  session->Close();
  return session->Connect(
      {{"host", socket_dir},
       {"port", std::to_string(port)},
       {"dbname", database},
       {"user", options.superuser},
       {"passfile", options.password_file},
       {"application_name", "mainstay upgrade"},
       {"sslmode", "disable"},
       {"gssencmode", "disable"},
       {"client_encoding", "SQL_ASCII"},  // needs no conversion, which some encodings lack
       {"options", absl::StrCat(SessionOptions(major), SuperuserOptions(major), " -c statement_timeout=0")}},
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

absl::StatusOr<UpgradeSurvey> SurveyForUpgrade(const LocalServer& live, const Canceller& canceller,
                                               MonoTime deadline) {
  UpgradeSurvey survey;
  Connection session(&canceller);
  MAINSTAY_RETURN_IF_ERROR(live.Connect(&session, "postgres", deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Rows format, session.Query(kClusterFormat, {}, deadline));
  if (format.size() != 1)
    return absl::FailedPreconditionError("pg_upgrade needs the database template0: create it again");
  JudgeFormat(format, live, &survey);
  survey.wal_segment = static_cast<uint64_t>(format.number(0, kSegmentBytes));
  survey.initdb = {"--encoding=" + format.text(0, kTemplateEncoding), "--locale=C",
                   "--lc-collate=" + format.text(0, kTemplateCollate),
                   "--lc-ctype=" + format.text(0, kTemplateCtype),
                   absl::StrCat("--wal-segsize=", survey.wal_segment >> 20)};
  survey.checksums = format.truth(0, kHasChecksums);
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> databases, live.Databases(canceller, deadline));
  for (const std::string& database : databases) {
    MAINSTAY_RETURN_IF_ERROR(live.Connect(&session, database, deadline));
    MAINSTAY_ASSIGN_OR_RETURN(const Rows catalog, session.Query(kCatalogBytes, {}, deadline));
    survey.catalog_bytes += static_cast<uint64_t>(catalog.number(0, 0));
    MAINSTAY_ASSIGN_OR_RETURN(survey.collations[database],
                              ReadCollations(&session, live.major, true, deadline));
  }
  return survey;
}

absl::Status CompareRehearsed(const LocalServer& rehearsed, int former_major, const Canceller& canceller,
                              MonoTime deadline, UpgradeSurvey* survey) {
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
    MAINSTAY_ASSIGN_OR_RETURN(const Rows extensions, session.Query(kUpdatableExtensions, {}, deadline));
    if (!extensions.null(0, 0)) updatable[Readable(extensions.text(0, 0))].push_back(Readable(database));
  }
  for (const auto& [what, databases] : changed) {
    survey->problems.push_back(absl::StrCat(
        "Indexes on text could be spoilt in ", absl::StrJoin(databases, ", "), ": ", what,
        ". Take the new version from the same operating system as the former one, as with the tag ",
        rehearsed.major, "-bookworm for ", former_major,
        "-bookworm. If `mainstay status` warns of a collation, do what it says first."));
  }
  for (const auto& [names, databases] : updatable) {
    survey->notes.push_back(absl::StrCat("Afterwards, run ALTER EXTENSION name UPDATE for ", names, " in ",
                                         absl::StrJoin(databases, ", "), "."));
  }
  return absl::OkStatus();
}

}  // namespace mainstay::engine::postgres
