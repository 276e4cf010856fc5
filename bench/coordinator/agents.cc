// Many agents that are not there, for one coordinator to watch: they speak the real mainstay.v1.Agent over
// gRPC (Watch, Why), each by an address of its own of 127.0.0.0/8, and tell what healthy members would.
//
//   coordinator_agents serve --clusters 3333 --port 7400    clusters of three; ends with its standard input
//   coordinator_agents addresses --clusters 3333 --port 7400
//   coordinator_agents ask ADDRESS --times 500              how long a coordinator takes to list clusters
//
// What it prints is JSON, a line each. Thread rules: one thread of main, and gRPC's.
#include <grpcpp/alarm.h>
#include <grpcpp/grpcpp.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <iostream>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/mutex.h"
#include "google/protobuf/util/time_util.h"
#include "lib/base/wall_clock.h"
#include "lib/rpc/channel.h"
#include "lib/rpc/coordinator_client.h"
#include "mainstay/v1/agent.grpc.pb.h"

namespace mainstay {
namespace {

using google::protobuf::util::TimeUtil;

constexpr const char* kMembers[] = {"a", "b", "c"};
constexpr int kMaxStreams = 20000;

struct Options {
  int clusters = 3333;
  int port = 7400;
  int times = 500;
  bool trouble = false;  // some clusters are not well
  std::string address;
};

// Agent i is 127.x.y.z, of the network 127.64.0.0/10: nothing else listens there.
std::string AddressOf(int agent, int port) {
  return absl::StrFormat("127.%d.%d.%d:%d", 64 + agent / 62500, agent / 250 % 250, agent % 250 + 1, port);
}
int AgentOf(const std::string& authority) {
  const std::vector<std::string> parts = absl::StrSplit(authority, absl::ByAnyChar(".:"));
  int b = 0, c = 0, d = 0;
  if (parts.size() != 5 || !absl::SimpleAtoi(parts[1], &b) || !absl::SimpleAtoi(parts[2], &c) ||
      !absl::SimpleAtoi(parts[3], &d))
    return -1;
  return (b - 64) * 62500 + c * 250 + d - 1;
}

std::string ClusterName(int cluster) {
  static constexpr const char* kUses[] = {"orders", "billing", "search",  "accounts", "events",
                                          "stock",  "reports", "catalog", "sessions", "mail"};
  return absl::StrFormat("%s-%04d", kUses[cluster % 10], cluster);
}

// What is wrong with a cluster, with --trouble.
enum class Trouble { kNone, kNoLeader, kFenced, kNoStream, kPaused };
Trouble TroubleOf(int cluster, bool any) {
  if (!any) return Trouble::kNone;
  return cluster % 331 == 7   ? Trouble::kNoLeader
         : cluster % 149 == 5 ? Trouble::kFenced
         : cluster % 97 == 11 ? Trouble::kNoStream
         : cluster % 211 == 3 ? Trouble::kPaused
                              : Trouble::kNone;
}

void FillMembers(int cluster, int leader, uint64_t position, v1::Status* s) {
  for (int i = 0; i < 3; ++i) {
    v1::MemberStatus* row = s->add_members();
    row->set_name(kMembers[i]);
    row->set_role(i == leader ? v1::ROLE_PRIMARY : v1::ROLE_REPLICA);
    row->set_state(v1::DB_STATE_RUNNING);
    row->set_timeline(3);
    row->set_offset(position);
    if (i != leader) row->set_lag_bytes(position % 4096);
    row->set_voter(i != leader);
    row->set_sync(i != leader);
    row->set_priority(100);
    row->set_in_record(true);
    row->set_peer_address(AddressOf(cluster * 3 + i, 7400));
    row->set_db_address(absl::StrCat("10.0.0.", i + 1, ":5432"));
    row->mutable_age()->set_nanos(250'000'000);
  }
}

void FillPast(int leader, v1::Status* s) {
  for (int e = 1; e <= 4; ++e) {
    v1::HistoryEntry* h = s->add_history();
    h->set_epoch(e);
    h->set_holder(kMembers[(leader + 4 - e) % 3]);
    h->set_reason(e == 1 ? "the cluster was founded" : "a switchover that an administrator asked for");
    h->mutable_time()->set_seconds(1767225600 - 86400 * (5 - e));
  }
  v1::Decision* d = s->mutable_last_decision();
  d->set_row("holder.renewed");
  d->set_sentence("The lock is held and the database accepts writes.");
  d->set_facts("epoch 4");
  d->mutable_time()->set_seconds(1767225600);  // long ago: nobody decides while all is well
  d->set_epoch(4);
}

v1::Status StatusOf(int agent, uint64_t turn, const Options& o) {
  const int cluster = agent / 3, member = agent % 3, leader = cluster % 3;
  const Trouble trouble = TroubleOf(cluster, o.trouble);
  const bool leads = member == leader && trouble != Trouble::kNoLeader;
  const uint64_t position = (uint64_t{5} << 32) + turn * 1024 + static_cast<uint64_t>(cluster);
  const int64_t now = UnixMillis() / 1000;
  v1::Status s;
  s.set_cluster(ClusterName(cluster));
  s.set_member(kMembers[member]);
  s.set_identity(absl::StrCat("made-up-", agent));
  s.set_engine(cluster % 9 == 4 ? "redis" : "postgresql");
  s.set_agent_version("0.1.0");
  s.set_role(leads ? v1::ROLE_PRIMARY : v1::ROLE_REPLICA);
  s.set_phase(leads ? "holding" : "following");
  s.set_epoch(4);
  s.set_leader(trouble == Trouble::kNoLeader ? "" : kMembers[leader]);
  s.set_paused(trouble == Trouble::kPaused);
  s.mutable_lock()->set_where(absl::StrCat("file:/run/mainstay/", ClusterName(cluster)));
  s.mutable_lock()->set_health(v1::LOCK_HEALTH_OK);
  s.mutable_lock()->mutable_record_age()->set_seconds(1);
  if (leads) *s.mutable_lock()->mutable_remaining() = TimeUtil::MillisecondsToDuration(8000 - turn % 3 * 900);
  v1::DatabaseStatus* db = s.mutable_database();
  const bool fenced = trouble == Trouble::kFenced && member == (leader + 1) % 3;
  s.set_fenced(fenced);
  db->set_state(fenced ? v1::DB_STATE_STOPPED : v1::DB_STATE_RUNNING);
  db->set_writable(leads);
  db->set_verdict(v1::VERDICT_OK);
  db->set_version(cluster % 9 == 4 ? "7.0.15" : "15.20");
  db->set_offset(position);
  db->set_replay_offset(position);
  db->set_timeline(3);
  if (!leads && !fenced && trouble != Trouble::kNoLeader &&
      (trouble != Trouble::kNoStream || member != (leader + 1) % 3))
    db->set_streaming_from(kMembers[leader]);
  s.mutable_durability()->set_wished(v1::DURABILITY_GUARDED);
  s.mutable_durability()->set_in_force(v1::DURABILITY_GUARDED);
  s.mutable_durability()->set_sync_count(1);
  s.mutable_durability()->set_sync_k(1);
  for (int i = 0; i < 3; ++i) {
    if (i == leader) continue;
    s.mutable_durability()->add_voters(kMembers[i]);
    s.mutable_durability()->add_sync_names(kMembers[i]);
  }
  s.mutable_durability()->set_freeze(2);
  FillMembers(cluster, leader, position, &s);
  FillPast(leader, &s);
  s.mutable_disk()->set_total_bytes(uint64_t{500} << 30);
  s.mutable_disk()->set_free_bytes(uint64_t{300} << 30);
  s.mutable_time()->set_seconds(now);
  s.mutable_uptime()->set_seconds(86400);
  s.set_serial(turn);
  s.set_shim_connected(true);
  return s;
}

struct Counts {
  std::atomic<int> open{0};
  std::atomic<int64_t> opened{0}, sent{0};
};

// As a real agent's: a status at once, then one an interval.
class Watcher : public grpc::ServerWriteReactor<v1::Status>, public std::enable_shared_from_this<Watcher> {
 public:
  static Watcher* Start(int agent, Duration interval, const Options* options, Counts* counts) {
    auto self = std::make_shared<Watcher>(agent, interval, options, counts);
    self->self_ = self;
    ++counts->open;
    ++counts->opened;
    self->Write();
    return self.get();
  }
  Watcher(int agent, Duration interval, const Options* options, Counts* counts)
      : agent_(agent), interval_(interval), options_(options), counts_(counts) {}

  void OnWriteDone(bool ok) override {
    std::lock_guard lock(mu_);
    if (!ok) return End();
    if (ended_) return;
    alarm_.Set(rpc::DeadlineIn(interval_), [weak = weak_from_this()](bool fired) {
      if (const auto self = weak.lock(); fired && self != nullptr) self->Write();
    });
  }
  void OnCancel() override {
    std::lock_guard lock(mu_);
    End();
  }
  void OnDone() override {
    --counts_->open;
    alarm_.Cancel();
    const auto last = std::move(self_);
  }

 private:
  void Write() {
    std::lock_guard lock(mu_);
    if (ended_) return;
    status_ = StatusOf(agent_, ++turn_, *options_);
    ++counts_->sent;
    StartWrite(&status_);
  }
  void End() {
    if (!std::exchange(ended_, true)) Finish(grpc::Status::CANCELLED);
  }

  const int agent_;
  const Duration interval_;
  const Options* const options_;
  Counts* const counts_;
  std::mutex mu_;
  bool ended_ = false;
  uint64_t turn_ = 0;
  v1::Status status_;
  grpc::Alarm alarm_;
  std::shared_ptr<Watcher> self_;  // until OnDone
};

class Agents : public v1::Agent::CallbackService {
 public:
  Agents(const Options* options, Counts* counts) : options_(options), counts_(counts) {}

  grpc::ServerWriteReactor<v1::Status>* Watch(grpc::CallbackServerContext* context,
                                              const v1::WatchRequest* request) override {
    const auto host = context->ExperimentalGetAuthority();
    const Duration interval(TimeUtil::DurationToNanoseconds(request->interval()));
    return Watcher::Start(AgentOf({host.data(), host.size()}),
                          std::max<Duration>(interval, std::chrono::milliseconds(100)), options_, counts_);
  }
  grpc::ServerUnaryReactor* Why(grpc::CallbackServerContext* context, const v1::WhyRequest*,
                                v1::WhyReply* reply) override {
    const auto host = context->ExperimentalGetAuthority();
    const v1::Status s = StatusOf(AgentOf({host.data(), host.size()}), 1, *options_);
    reply->set_member(s.member());
    *reply->add_decisions() = s.last_decision();
    auto* reactor = context->DefaultReactor();
    reactor->Finish(grpc::Status::OK);
    return reactor;
  }

 private:
  const Options* const options_;
  Counts* const counts_;
};

int Serve(const Options& o) {
  Counts counts;
  Agents service(&o, &counts);
  grpc::ServerBuilder builder;
  builder.AddChannelArgument(GRPC_ARG_ENABLE_CHANNELZ, 0);
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, 1000);
  builder.AddListeningPort(absl::StrCat("0.0.0.0:", o.port), grpc::InsecureServerCredentials());
  builder.RegisterService(&service);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  if (server == nullptr) {
    std::cerr << "port " << o.port << " is taken; give another --port\n";
    return 1;
  }
  // A line every 100 ms: enough to see a stampede.
  const MonoTime began = BootClock().Now();
  struct pollfd in = {STDIN_FILENO, POLLIN, 0};
  while (poll(&in, 1, 100) == 0) {
    absl::PrintF("{\"t\":%.3f,\"open\":%d,\"opened\":%d,\"sent\":%d}\n",
                 std::chrono::duration<double>(BootClock().Now() - began).count(), counts.open.load(),
                 counts.opened.load(), counts.sent.load());
    std::fflush(stdout);
  }
  _exit(0);  // ten thousand streams need not be ended one by one
}

int Ask(const Options& o) {
  rpc::CoordinatorClient client(o.address);
  for (const int size : {100, 1000}) {
    std::vector<double> ms;
    int clusters = 0;
    for (int i = 0; i < o.times; ++i) {
      v1::ListClustersRequest request;
      request.set_page_size(size);
      const MonoTime began = BootClock().Now();
      const auto reply = client.ListClusters(request, std::chrono::seconds(10));
      ms.push_back(std::chrono::duration<double, std::milli>(BootClock().Now() - began).count());
      if (!reply.ok()) {
        std::cerr << reply.status() << "\n";
        return 1;
      }
      clusters = reply->clusters_size();
      usleep(10'000);
    }
    std::sort(ms.begin(), ms.end());
    absl::PrintF("{\"page\":%d,\"clusters\":%d,\"p50_ms\":%.2f,\"p99_ms\":%.2f,\"max_ms\":%.2f}\n", size,
                 clusters, ms[ms.size() / 2], ms[ms.size() * 99 / 100], ms.back());
  }
  return 0;
}

int Main(int argc, char** argv) {
  Options o;
  const std::string what = argc > 1 ? argv[1] : "";
  for (int i = 2; i < argc; ++i) {
    const std::string flag = argv[i];
    int* number = flag == "--clusters" ? &o.clusters
                  : flag == "--port"   ? &o.port
                  : flag == "--times"  ? &o.times
                                       : nullptr;
    if (number != nullptr && i + 1 < argc) {
      if (!absl::SimpleAtoi(argv[++i], number)) return 2;
    } else if (flag == "--trouble") {
      o.trouble = true;
    } else {
      o.address = flag;
    }
  }
  if (o.clusters * 3 > kMaxStreams) return 2;
  if (what == "serve") return Serve(o);
  if (what == "ask" && !o.address.empty()) return Ask(o);
  if (what != "addresses") return 2;
  for (int i = 0; i < o.clusters * 3; ++i) std::cout << AddressOf(i, o.port) << "\n";
  return 0;
}

}  // namespace
}  // namespace mainstay

int main(int argc, char** argv) {
  // Off as in real agents: with ten thousand streams it takes CPU from the coordinator.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  return mainstay::Main(argc, argv);
}
