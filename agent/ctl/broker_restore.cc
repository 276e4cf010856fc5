#include "agent/ctl/broker_restore.h"

#include <algorithm>
#include <ostream>

#include "agent/ctl/admin_verbs.h"
#include "lib/base/mounted_file.h"
#include "lib/rabbitmq/definitions/definitions.h"

namespace mainstay::ctl {
namespace {

constexpr size_t kLargest = size_t{64} << 20;
constexpr size_t kPart = 160 * 1024;  // bytes per call; an agent accepts 256 KiB

}  // namespace

int RunRestore(rpc::AdminCommand command, const std::string& file, const CommonFlags& common,
               const Program& program) {
  const auto problem = [&](const absl::Status& status) {
    *program.err << "mainstay broker: " << file << ": " << status.message() << "\n";
    return kExitUsage;
  };
  const auto text = ReadTextFile(file, kLargest);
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
