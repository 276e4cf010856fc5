#include "lib/rpc/call_parts.h"

#include <grpc/grpc_security_constants.h>
#include <grpc/support/time.h>

#include <vector>

#include "lib/base/strings.h"
#include "lib/rpc/api/rights.h"
#include "lib/rpc/status.h"
#include "lib/rpc/unary_call.h"

namespace mainstay::rpc {
namespace {

constexpr Duration kLongestCall = std::chrono::minutes(10);

}  // namespace

absl::StatusOr<MonoTime> CallDeadline(grpc::CallbackServerContext* context) {
  const gpr_timespec left = gpr_time_sub(gpr_convert_clock_type(context->raw_deadline(), GPR_CLOCK_MONOTONIC),
                                         gpr_now(GPR_CLOCK_MONOTONIC));
  const bool never =
      gpr_time_cmp(context->raw_deadline(), gpr_inf_future(context->raw_deadline().clock_type)) == 0;
  const Duration d = std::chrono::milliseconds(never ? INT32_MAX : gpr_time_to_millis(left));
  if (never || d > kLongestCall) {
    return absl::InvalidArgumentError(
        "deadline: the call has none or one of more than 10 minutes; set the time you are willing to wait");
  }
  return BootClock().Now() + d;
}

grpc::ServerUnaryReactor* EndNow(const absl::Status& status) {
  auto call = UnaryCall::Make();
  call->End(ToGrpc(status));
  return call.get();
}

std::string Actor(const grpc::CallbackServerContext& context, const std::string& cluster,
                  TokenAuthorizer* tokens) {
  const auto auth = context.auth_context();
  if (auth == nullptr || !auth->IsPeerAuthenticated()) {
    const auto header = context.client_metadata().find("authorization");
    if (tokens == nullptr || header == context.client_metadata().end()) return "local";
    const std::string name = tokens->NameOf(TokenOf({header->second.data(), header->second.size()}));
    return name.empty() ? "token" : name;
  }
  const auto values = [&](const char* property) {
    std::vector<std::string> out;
    for (const grpc::string_ref& v : auth->FindPropertyValues(property)) out.emplace_back(v.data(), v.size());
    return out;
  };
  const Caller who = Identify({.uris = values(GRPC_PEER_URI_PROPERTY_NAME)}, cluster, "");
  if (who.role != Role::kNone) return who.name;
  const std::vector<std::string> names = values(GRPC_X509_CN_PROPERTY_NAME);
  return names.empty() ? "mtls" : Cut(names[0], 128);
}

}  // namespace mainstay::rpc
