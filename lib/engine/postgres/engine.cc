#include "lib/engine/postgres/engine.h"

#include <pwd.h>
#include <unistd.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/engine/postgres/names.h"
#include "lib/engine/postgres/passwords.h"
#include "lib/engine/postgres/traits.h"

namespace mainstay::engine::postgres {
namespace {

// The server's peer authentication asks the same question:
// without an entry in the user database it cannot work.
std::string OsUser() {
  passwd entry{};
  passwd* found = nullptr;
  char buffer[4096];
  if (getpwuid_r(geteuid(), &entry, buffer, sizeof buffer, &found) != 0 || found == nullptr) return "";
  return found->pw_name;
}

absl::Status CheckOptions(const Options& o) {
  const auto wrong = [](absl::string_view what) { return absl::InvalidArgumentError(std::string(what)); };
  if (!IsMemberName(o.member)) return wrong("the member's name: want [a-z0-9-], 1 to 40 characters");
  for (const auto& [name, path] : {std::pair("postgresql.data_dir", &o.data_dir),
                                   {"postgresql.socket_dir", &o.socket_dir},
                                   {"postgresql.password_file", &o.password_file},
                                   {"shim.socket", &o.shim_socket}}) {
    if (path->empty() || path->front() != '/')
      return wrong(absl::StrCat(name, " = '", *path, "': want an absolute path"));
  }
  if (o.socket_dir.find(',') != std::string::npos)
    return wrong("postgresql.socket_dir: one directory, without a comma");
  if (o.socket_dir.size() + 20 > 107)
    return wrong("postgresql.socket_dir: longer than a unix socket's name can be (107 bytes)");
  if (o.port == 0) return wrong("postgresql.port: want 1 to 65535");
  MAINSTAY_RETURN_IF_ERROR(BuildHba(o, o.settings, "x").status());
  const RoleState role;
  return BuildConf({&o, &o.settings, 15}, role).status();
}

}  // namespace

absl::StatusOr<std::unique_ptr<PostgresEngine>> PostgresEngine::Create(Options options) {
  MAINSTAY_RETURN_IF_ERROR(CheckOptions(options));
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(DirName(options.data_dir), 0700));
  std::unique_ptr<PostgresEngine> engine(new PostgresEngine(std::move(options)));
  // An agent that was just killed may take a moment to go.
  auto lock = FileLock::Acquire(engine->dir_.LockPath(), BootClock().Now() + std::chrono::seconds(1));
  if (absl::IsDeadlineExceeded(lock.status())) {
    return absl::FailedPreconditionError(
        absl::StrCat("another agent works on ", engine->dir_.path(), " (it holds ", engine->dir_.LockPath(),
                     "): stop it, or give this member a data directory of its own"));
  }
  if (!lock.ok()) return lock.status();
  engine->lock_ = *std::move(lock);
  MAINSTAY_RETURN_IF_ERROR(Remove(FirstPasswordPath(engine->options_)));  // of an agent that died meanwhile
  return engine;
}

PostgresEngine::PostgresEngine(Options options)
    : options_(std::move(options)),
      os_user_(OsUser()),
      dir_(options_.data_dir, options_.member),
      shim_(options_.shim_socket),
      control_(&canceller_),
      probe_(&canceller_),
      login_(&canceller_),
      background_(nullptr),
      home_(&canceller_),
      accounts_([this](const std::string& database) { return AccountSession(database); }),
      standby_slots_(&canceller_, [this](const char* sql, const std::vector<std::string>& parameters,
                                         MonoTime deadline) { return Sql(sql, parameters, deadline); }),
      own_access_(&options_, os_user_.empty()),
      guard_(options_.data_dir + ".settings.json", options_.settings) {
  accounts_.Configure(options_.settings.users, options_.settings.databases);
}

PostgresEngine::~PostgresEngine() = default;

void PostgresEngine::Cancel() {
  canceller_.Cancel();
  shim_.Cancel();
}

void PostgresEngine::ClearCancel() {
  canceller_.Clear();
  shim_.ClearCancel();
}

void PostgresEngine::BeginOperation() {
  ClearCancel();
  identity_until_ = MonoTime();
  SetProblem("");
}

absl::Status PostgresEngine::Configure(Settings settings) {
  const RoleState role;
  MAINSTAY_RETURN_IF_ERROR(BuildConf({&options_, &settings, 15}, role).status());
  MAINSTAY_RETURN_IF_ERROR(BuildHba(options_, settings, "x").status());
  guard_.Configure(std::move(settings));
  return absl::OkStatus();
}

Settings PostgresEngine::ActiveSettings() { return guard_.Active(); }

void PostgresEngine::Say(std::string activity) {
  const std::lock_guard<std::mutex> guard(mutex_);
  activity_ = std::move(activity);
}

void PostgresEngine::SetProblem(std::string problem) {
  const std::lock_guard<std::mutex> guard(mutex_);
  problem_ = std::move(problem);
}

void PostgresEngine::SetDataProblem(std::string problem) {
  const std::lock_guard<std::mutex> guard(mutex_);
  if (problem == data_problem_) return;
  data_problem_ = std::move(problem);
  if (!data_problem_.empty()) Log(LogLevel::kError, "postgres", data_problem_);
}

Details PostgresEngine::LastDetails() {
  const std::lock_guard<std::mutex> guard(mutex_);
  Details out = details_;
  losses_.Fill(&out);
  for (const std::string* text : {&data_problem_, &full_disks_, &activity_, &problem_, &account_problem_})
    if (out.activity.empty()) out.activity = *text;
  if (out.activity.empty() && BootClock().Now() < slot_note_until_) out.activity = slot_note_;
  out.problems = guard_.Problems();
  for (const std::string* text :
       {&data_problem_, &full_disks_, &problem_, &account_problem_, &password_problem_})
    if (!text->empty()) out.problems.push_back(*text);
  out.server_certificate = server_certificate_;
  out.problems.insert(out.problems.end(), ahead_.begin(), ahead_.end());
  if (!failover_drops_.empty() && BootClock().Now() < slot_note_until_)
    out.risks.push_back(
        absl::StrCat("a failover or switchover drops the logical slots ", failover_drops_,
                     ": their consumers must start over (docs/POSTGRES.md, Replication slots)"));
  return out;
}

// ---- memory ----

absl::StatusOr<election::PersistentState> PostgresEngine::LoadPersistentState() {
  const auto text = ReadFile(dir_.MemoryPath(), 256 * 1024);
  if (absl::IsNotFound(text.status())) return election::PersistentState{};
  if (!text.ok()) return text.status();
  std::string problem;
  std::optional<election::PersistentState> memory = election::DecodePersistentState(*text, &problem);
  if (!memory.has_value()) {
    return absl::DataLossError(absl::StrCat(
        "the election's state file ", dir_.MemoryPath(), " is damaged (", problem,
        "): without its promises this member could undo a failover. To clone the member again, move ",
        dir_.path(), " and this file away"));
  }
  return *std::move(memory);
}

absl::Status PostgresEngine::SavePersistentState(const election::PersistentState& memory) {
  return AtomicWriteFile(dir_.MemoryPath(), election::EncodePersistentState(memory), {.mode = 0600});
}

// ---- whose data, which version ----

absl::Status PostgresEngine::Foreign(const std::string& cluster_id) {
  if (cluster_id.empty() || dir_.Empty()) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const std::string own, dir_.SystemId());
  if (own == cluster_id || dir_.Unopened()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the data in ", dir_.path(), " have system identifier ", own, ", the cluster has ",
                   cluster_id, ": they belong to another cluster. Move the directory away to clone again"));
}

absl::StatusOr<int> PostgresEngine::BinaryMajor(MonoTime deadline) {
  if (binary_major_ != 0) return binary_major_;
  shim::ToolRequest request;
  request.tool = shim::Tool::kControldata;
  request.args = {"--version"};
  MAINSTAY_ASSIGN_OR_RETURN(const shim::ToolResult result, shim_.RunTool(request, nullptr, deadline));
  if (!result.ok())
    return absl::InternalError(
        absl::StrCat("pg_controldata --version: ", result.Describe(), ": ", Cut(result.err, 200)));
  MAINSTAY_ASSIGN_OR_RETURN(binary_major_, MajorOfVersionText(result.out));
  return binary_major_;
}

int PostgresEngine::ConfMajor() const {
  return binary_major_ != 0 ? binary_major_ : dir_.Major().value_or(15);
}

absl::Status PostgresEngine::CheckVersions(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const int binaries, BinaryMajor(deadline));
  if (binaries < kOldestMajor)
    return absl::FailedPreconditionError(
        absl::StrCat("PostgreSQL ", binaries, " is too old: ", kOldestMajor, " or newer is needed"));
  if (dir_.Empty()) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const int data, dir_.Major());
  if (data == binaries) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the data in ", dir_.path(), " are from PostgreSQL ", data, ", the binaries from ",
                   binaries, ": start ", data,
                   " again (Kubernetes: image.tag). To change the version, move the data to a new cluster: "
                   "docs/KUBERNETES.md, Versions of the server"));
}

absl::StatusOr<ControlData> PostgresEngine::ReadControlData(const std::string& dir, MonoTime deadline) {
  shim::ToolRequest request;
  request.tool = shim::Tool::kControldata;
  request.args = {dir};
  MAINSTAY_ASSIGN_OR_RETURN(const shim::ToolResult result, shim_.RunTool(request, nullptr, deadline));
  if (!result.ok()) {
    return absl::DataLossError(
        absl::StrCat("pg_controldata ", dir, ": ", result.Describe(), ": ", Cut(result.err, 200)));
  }
  return ParseControlData(result.out);
}

}  // namespace mainstay::engine::postgres
