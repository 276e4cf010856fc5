#include "agent/ctl/broker_restore.h"

#include <algorithm>
#include <ostream>

#include <unistd.h>
#include "agent/ctl/admin_verbs.h"
#include "lib/base/file.h"
#include "lib/base/mounted_file.h"
#include "lib/base/plain_text.h"
#include "lib/base/result.h"
#include "lib/rabbitmq/definitions/definitions.h"

namespace mainstay::ctl {
namespace {

constexpr size_t kLargest = size_t{64} << 20;
constexpr size_t kPart = 160 * 1024;  // bytes per call; an agent accepts 256 KiB

// In pieces, because this may run within the memory limit of an agent's container.
absl::StatusOr<std::string> ReadStandardInput() {
  for (std::string text; text.size() <= kLargest;) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::string piece, ReadHead(STDIN_FILENO, "standard input", kPart));
    text += piece;
    if (text.empty()) return absl::InvalidArgumentError("standard input is empty; `kubectl exec` needs -i");
    if (piece.size() < kPart) return PlainText(text);
  }
  return absl::ResourceExhaustedError("it exceeds 64 MiB; use `rabbitmqctl import_definitions`");
}

}  // namespace

int RunRestore(rpc::AdminCommand command, const std::string& file, const CommonFlags& common,
               const Program& program) {
  const auto problem = [&](const absl::Status& status) {
    *program.err << "mainstay broker: " << file << ": " << status.message() << "\n";
    return kExitUsage;
  };
  const auto text = file == "-" ? ReadStandardInput() : ReadTextFile(file, kLargest);
  if (!text.ok()) return problem(text.status());
  const auto definitions = rabbitmq::ReadDefinitions(*text);
  if (!definitions.ok()) return problem(definitions.status());
  int worst = kExitOk;
  for (const Json& part : rabbitmq::SplitDefinitions(*definitions, kPart)) {
    command.definitions = DumpJson(part);
    const int code = RunAdminVerb(command, common, program);
    worst = std::max(worst, code);
    // Later parts depend on earlier ones, as queues do on their vhosts.
    if (code != kExitOk && code != kExitFailed) break;
  }
  return worst;
}

}  // namespace mainstay::ctl
