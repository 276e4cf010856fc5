#include "agent/driver/role_event.h"

namespace mainstay::agent {

RoleEvent EventOf(const std::string& self, const RoleUpdate& news) {
  RoleEvent event;
  switch (news.role) {
    case election::Role::kPrimary:
      event.reason = "BecamePrimary";
      event.note = self + " is the primary now";
      break;
    case election::Role::kStandbyLeader:
      event.reason = "BecameStandbyLeader";
      event.note = self + " is the standby leader now: the cluster follows its source and accepts no writes";
      break;
    case election::Role::kReplica:
      event.reason = "BecameReplica";
      event.note = self + " is a replica now";
      break;
    case election::Role::kFenced:
      event.reason = "Fenced";
      event.note = self + " is fenced: its database is kept stopped";
      event.warning = true;
      break;
    case election::Role::kUnknown:
      event.reason = "RoleUnknown";
      event.note = self + " has no role";
      event.warning = true;
      break;
  }
  event.note += " (epoch " + std::to_string(news.epoch) + "). " + news.why;
  if (event.note.size() > 1000) event.note.resize(1000);
  return event;
}

}  // namespace mainstay::agent
