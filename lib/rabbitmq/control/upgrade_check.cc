#include "lib/rabbitmq/control/upgrade_check.h"

#include "lib/base/result.h"
#include "lib/rabbitmq/control/parse.h"

namespace mainstay::rabbitmq {
namespace {

constexpr int64_t kPeerVersionMs = 300;

// - rabbit_ff_extra:cli_info/0 and list(disabled, stable) would wait while a flag is being enabled, which for
//   khepri_db takes as long as the migration.
// - rabbit_deprecated_features:list(used) makes 3.13 log a wait for its tables at each call.
// - The release notes of 4.0 have the end of mirroring and of 3.13's Khepri, those of 4.3 the transient queues.
constexpr char kCheckUpgrade[] = R"erlang(
Version = rabbit_misc:version(),
On = fun(Flag) -> rabbit_feature_flags:is_enabled(Flag, non_blocking) =:= true end,
Off = [F || F <- maps:keys(rabbit_feature_flags:list(all, stable)), not On(F)],
Mixed = Off =/= [] andalso lists:any(fun(V) -> is_list(V) andalso V =/= Version end,
                                     element(1, rpc:multicall(nodes(), rabbit_misc, version, [], Timeout))),
Mirrors = fun(Policy) -> case proplists:get_value(definition, Policy) of
  Map when is_map(Map) -> is_map_key(<<"ha-mode">>, Map);
  List -> lists:keymember(<<"ha-mode">>, 1, List) end end,
Permitted = maps:get(transient_nonexcl_queues, application:get_env(rabbit, permit_deprecated_features, #{}), false),
{Off, Mixed,
 length([P || lists:prefix("3.13.", Version), P <- rabbit_policy:list() ++ rabbit_policy:list_op(), Mirrors(P)]),
 lists:prefix("3.13.", Version) andalso On(khepri_db),
 length([Q || lists:prefix("4.2.", Version), not Permitted,
              Q <- element(2, lists:partition(fun amqqueue:is_durable/1, rabbit_amqqueue:list())),
              amqqueue:get_exclusive_owner(Q) =:= none])}.)erlang";

}  // namespace

absl::StatusOr<UpgradeFacts> ParseUpgradeFacts(const erlang::Term& term) {
  constexpr auto kInteger = erlang::Term::Kind::kInteger;
  if (!term.IsTuple(5) || term.items()[2].kind() != kInteger || term.items()[4].kind() != kInteger)
    return UnexpectedTerm("facts about an upgrade", term);
  const std::vector<erlang::Term>& parts = term.items();
  UpgradeFacts out;
  MAINSTAY_ASSIGN_OR_RETURN(out.flags_off, ParseNodes(parts[0]));
  MAINSTAY_ASSIGN_OR_RETURN(out.mixed_versions, ParseBoolean(parts[1]));
  out.mirroring_policies = parts[2].integer();
  MAINSTAY_ASSIGN_OR_RETURN(out.experimental_khepri, ParseBoolean(parts[3]));
  out.transient_queues = parts[4].integer();
  return out;
}

UpgradeCheck::UpgradeCheck(erlang::Caller* node) : query_(node, kCheckUpgrade) {}

absl::StatusOr<UpgradeFacts> UpgradeCheck::Run() {
  MAINSTAY_ASSIGN_OR_RETURN(const erlang::Term answer,
                            query_.Run("Timeout", erlang::Term::Integer(kPeerVersionMs)));
  return ParseUpgradeFacts(answer);
}

}  // namespace mainstay::rabbitmq
