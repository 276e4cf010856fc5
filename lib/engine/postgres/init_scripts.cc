// The user's scripts for a new cluster. They run during the bootstrap, in the isolated server, so data that
// have only a part of them count as empty (bootstrap.cc): no client and no standby ever sees those.
#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/engine/postgres/engine.h"

namespace mainstay::engine::postgres {
namespace {

// Notices come before the error, and may be many.
std::string LastLines(absl::string_view text) {
  constexpr size_t kLines = 3;
  const std::vector<absl::string_view> lines = absl::StrSplit(text, '\n', absl::SkipWhitespace());
  std::string out;
  for (size_t i = lines.size() - std::min(lines.size(), kLines); i < lines.size(); ++i)
    absl::StrAppend(&out, out.empty() ? "" : "; ", Cut(lines[i], 300));
  return out;
}

// The shim prints each script's name before it runs it, and an empty line after the last.
absl::Status CheckAllRan(const shim::ToolResult& result) {
  if (result.ok() && (result.out.size() < 2 || absl::EndsWith(result.out, "\n\n"))) return absl::OkStatus();
  const absl::string_view names = absl::StripAsciiWhitespace(result.out);
  const absl::string_view last = names.substr(names.rfind('\n') + 1);
  const char* remedy = result.end == shim::ToolEnd::kDeadline ? "Raise postgresql.start_timeout"
                       : result.ok() ? "It is sourced, and its `exit` would skip the others: write `return`"
                                     : "Correct it";
  return absl::FailedPreconditionError(absl::StrCat("init script ", last, ": ", result.Describe(), ": ",
                                                    LastLines(result.err), ". ", remedy,
                                                    "; the cluster is then recreated"));
}

}  // namespace

// Scripts and the first clients rely on the configured roles and databases. What fails here is tried again by
// the primary.
absl::Status PostgresEngine::CreateAccounts(MonoTime deadline) {
  AccountKeeper keeper([this](const std::string& database) {
    ConnectOptions options = control_.AccountSession(database);
    for (auto& [key, value] : options) {
      if (key == "host") value = Postmaster::IsolatedSocketDir(options_);
    }
    return options;
  });
  keeper.Configure(guard_.Active());
  for (;;) {
    keeper.Step(std::min(deadline, BootClock().Now() + std::chrono::milliseconds(100)));
    if (!keeper.running()) return absl::OkStatus();
    board_.NoteProgress();
    MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(std::chrono::milliseconds(1), deadline));
  }
}

absl::Status PostgresEngine::RunInitScripts(MonoTime deadline) {
  shim::ToolRequest request{.tool = shim::Tool::kInitScripts, .args = {"-l"}};
  const absl::StatusOr<shim::ToolResult> list = shim_.RunTool(request, nullptr, deadline);
  const bool older_shim = absl::IsInvalidArgument(list.status());  // it has no scripts
  if (older_shim || (list.ok() && list->ok() && absl::StripAsciiWhitespace(list->out).empty())) {
    // A long list must not keep the cluster from being created: the primary does the rest.
    const absl::Status created = CreateAccounts(deadline - (deadline - BootClock().Now()) / 2);
    return absl::IsDeadlineExceeded(created) ? absl::OkStatus() : created;
  }
  MAINSTAY_RETURN_IF_ERROR(list.status());
  if (!list->ok()) {
    return absl::FailedPreconditionError(absl::StrCat("the init scripts cannot be listed: ", list->Describe(),
                                                      ": ", LastLines(list->err),
                                                      ". Check the shim's --init-dirs"));
  }
  board_.SetActivity("bootstrap: init scripts");
  MAINSTAY_RETURN_IF_ERROR(CreateAccounts(deadline));
  const std::vector<DatabaseSpec>& databases = guard_.Active().databases;
  request.args = {"-p", std::to_string(options_.port),
                  "-U", options_.superuser,
                  "-d", databases.size() == 1 ? databases.front().name : "postgres"};
  request.passfile = options_.password_file;
  const auto announce = [this](int stream, absl::string_view text) {
    board_.NoteProgress();
    if (stream != 1) return;
    for (const absl::string_view name : absl::StrSplit(text, '\n', absl::SkipEmpty()))
      Log(LogLevel::kInfo, "postgres", "running an init script", {{"script", std::string(name)}});
  };
  MAINSTAY_ASSIGN_OR_RETURN(const shim::ToolResult result, shim_.RunTool(request, announce, deadline));
  return CheckAllRan(result);
}

}  // namespace mainstay::engine::postgres
