// Statuses of made-up members, and a fleet that heard them.
#ifndef MAINSTAY_TEST_UNIT_COORDINATOR_A_FLEET_H_
#define MAINSTAY_TEST_UNIT_COORDINATOR_A_FLEET_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/coordinator/fleet.h"

namespace mainstay::coordinator {

inline const ClusterKey kPg{"", "pg"};
inline MonoTime At(int64_t ms) { return MonoTime::FromNanos(ms * 1000000); }
inline std::string AddressOf(const std::string& cluster, const std::string& member) {
  return "unix:/run/" + cluster + "/" + member + ".sock";
}

// Of `member` in a healthy cluster a, b, c that `leader` leads.
inline v1::Status Healthy(const std::string& cluster, const std::string& member, const std::string& leader,
                          int64_t epoch) {
  v1::Status s;
  s.set_cluster(cluster);
  s.set_member(member);
  s.set_engine("postgresql");
  s.set_epoch(epoch);
  s.set_leader(leader);
  const bool leads = member == leader;
  s.set_role(leads ? v1::ROLE_PRIMARY : v1::ROLE_REPLICA);
  s.mutable_lock()->set_where("file:/run/" + cluster + "/lock");
  if (leads) s.mutable_lock()->mutable_remaining()->set_seconds(7);
  s.mutable_database()->set_state(v1::DB_STATE_RUNNING);
  s.mutable_database()->set_writable(leads);
  if (!leads) s.mutable_database()->set_streaming_from(leader);
  s.mutable_durability()->set_wished(v1::DURABILITY_GUARDED);
  s.mutable_durability()->set_in_force(v1::DURABILITY_GUARDED);
  s.mutable_durability()->set_sync_count(1);
  s.mutable_durability()->set_sync_k(1);
  for (const char* name : {"a", "b", "c"}) {
    v1::MemberStatus* row = s.add_members();
    row->set_name(name);
    row->set_peer_address(std::string("127.0.0.1:74") + name);
    if (name != leader) row->set_lag_bytes(100);
  }
  return s;
}

// The same in a cluster that follows a source.
inline v1::Status Following(const std::string& cluster, const std::string& member, const std::string& leader,
                            int64_t epoch) {
  v1::Status s = Healthy(cluster, member, leader, epoch);
  if (member == leader) s.set_role(v1::ROLE_STANDBY_LEADER);
  s.mutable_database()->set_writable(false);
  s.mutable_durability()->set_in_force(v1::DURABILITY_ASYNC);
  s.mutable_durability()->set_sync_k(0);
  s.mutable_source()->set_address("old:5432");
  s.mutable_source()->set_following(true);
  s.mutable_source()->set_streaming(member == leader);
  return s;
}

using Edit = std::function<void(v1::Status*)>;
inline void ReportStatus(Fleet* fleet, const v1::Status& status, MonoTime now, const Edit& edit = nullptr) {
  auto s = std::make_shared<v1::Status>(status);
  if (edit) edit(s.get());
  const std::string address = AddressOf(status.cluster(), status.member());
  fleet->AddAgent(address, "");
  fleet->OnStatus(address, s, now);
}
inline void ReportAll(Fleet* fleet, const std::string& cluster, const std::string& leader, int64_t epoch,
                      MonoTime now) {
  for (const char* name : {"a", "b", "c"}) ReportStatus(fleet, Healthy(cluster, name, leader, epoch), now);
}

}  // namespace mainstay::coordinator

#endif  // MAINSTAY_TEST_UNIT_COORDINATOR_A_FLEET_H_
