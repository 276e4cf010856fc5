#include "lib/rpc/call_parts.h"

#include <grpc/grpc_security_constants.h>
#include <grpc/support/time.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "lib/base/random.h"
#include "lib/base/strings.h"
#include "lib/rpc/api/rights.h"
#include "lib/rpc/channel.h"
#include "lib/rpc/status.h"

namespace mainstay::rpc {
namespace {

// Those who do the work answer at the deadline themselves, and know better what became of it.
constexpr Duration kOwnAnswerGrace = std::chrono::seconds(1);

}  // namespace

PendingCall BeginCall(const grpc::CallbackServerContext& context, Duration longest) {
  // Both saturate: no deadline, or one in years, is 24 days.
  const gpr_timespec left = gpr_time_sub(gpr_convert_clock_type(context.raw_deadline(), GPR_CLOCK_MONOTONIC),
                                         gpr_now(GPR_CLOCK_MONOTONIC));
  const Duration timeout = std::chrono::milliseconds(gpr_time_to_millis(left));
  auto call = UnaryCall::Make();
  if (timeout > longest) {
    call->EndAt(DeadlineIn(longest + kOwnAnswerGrace),
                {grpc::StatusCode::DEADLINE_EXCEEDED,
                 absl::StrCat("no answer within the server's limit of ", longest / std::chrono::seconds(1),
                              " s; a change may still happen: see `mainstay status` before you try again")});
  }
  return {std::move(call), BootClock().Now() + std::min(timeout, longest)};
}

std::string RequestId(grpc::CallbackServerContext* context, const std::string& given) {
  if (!given.empty()) return given;
  std::string id = UuidV7();
  context->AddInitialMetadata("mainstay-request-id", id);
  return id;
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
