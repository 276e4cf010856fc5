// A coordinator without clusters, to put behind a real server.
#ifndef MAINSTAY_TEST_UNIT_RPC_FAKE_COORDINATOR_H_
#define MAINSTAY_TEST_UNIT_RPC_FAKE_COORDINATOR_H_

#include <memory>
#include <string>
#include <vector>

#include "lib/coordinator/coordinator_interface.h"

namespace mainstay::rpc {

// Refuses everything that reaches it.
class FakeCoordinator : public CoordinatorInterface {
 public:
  MonoTime LoopTurnedAt() const override { return BootClock().Now(); }
  void List(v1::ListClustersRequest, Done<v1::ListClustersReply> done) override { done(No()); }
  void Get(v1::GetClusterRequest, Done<v1::GetClusterReply> done) override { done(No()); }
  void History(v1::HistoryRequest, Done<v1::HistoryReply> done) override { done(No()); }
  void Why(v1::CoordinatorWhyRequest, MonoTime, Done<v1::CoordinatorWhyReply> done) override { done(No()); }
  void ListPlans(v1::ListPlansRequest, Done<v1::ListPlansReply> done) override { done(No()); }
  void Plan(v1::FollowPlanRequest, Done<coordinator::PlanStatus> done) override { done(No()); }
  void Events(std::shared_ptr<coordinator::Cursor>, size_t,
              Done<std::vector<v1::ClusterEvent>> done) override {
    done(No());
  }
  void Logs(std::shared_ptr<LogCursor>, Done<std::vector<v1::LogLine>> done) override { done(No()); }
  void GetConfig(v1::GetConfigRequest, MonoTime, Done<v1::GetConfigReply> done) override { done(No()); }
  void EditConfig(v1::EditConfigRequest, std::string, MonoTime, Done<v1::EditConfigReply> done) override {
    done(No());
  }
  void ListBackups(v1::ListBackupsRequest, MonoTime, Done<v1::ListBackupsReply> done) override { done(No()); }
  void Change(v1::ClusterRef, coordinator::PlanRequest, Done<coordinator::PlanStatus> done) override {
    done(No());
  }
  void Cancel(v1::CancelPlanRequest, std::string, Done<v1::CancelPlanReply> done) override { done(No()); }

 private:
  static absl::Status No() { return absl::NotFoundError("a test has no clusters"); }
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_TEST_UNIT_RPC_FAKE_COORDINATOR_H_
