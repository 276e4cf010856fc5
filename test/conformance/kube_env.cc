// The kube stores on a real API server.
#include <gtest/gtest.h>

#include <atomic>
#include <thread>
#include <utility>

#include "lib/lease/kube/kube_store.h"
#include "test/conformance/kube_server.h"
#include "test/conformance/store_env.h"

namespace mainstay::lease {
namespace {

using namespace std::chrono_literals;

// A handle with a client of its own, as each agent has one.
class OwnClient : public Store {
 public:
  OwnClient(std::unique_ptr<kube::Client> client, const KubeStoreOptions& options)
      : client_(std::move(client)), store_(*OpenKubeStore(client_.get(), options)) {}
  StoreAnswer Read(MonoTime deadline) override { return store_->Read(deadline); }
  StoreAnswer Create(const Document& d, MonoTime deadline) override { return store_->Create(d, deadline); }
  StoreAnswer Update(const Document& d, const std::string& v, MonoTime deadline) override {
    return store_->Update(d, v, deadline);
  }
  bool WaitChange(const std::string& seen, MonoTime deadline) override {
    return store_->WaitChange(seen, deadline);
  }
  std::optional<StoreAnswer> Await(const std::string& seen, MonoTime deadline, Duration timeout) override {
    return store_->Await(seen, deadline, timeout);
  }
  void Interrupt() override { store_->Interrupt(); }
  std::string Describe() const override { return store_->Describe(); }

 private:
  const std::unique_ptr<kube::Client> client_;
  const std::unique_ptr<Store> store_;
};

// The rights of the store's account.
enum class Role : uint8_t {
  kAdmin,
  kByName,  // the charts'
  kFormer,  // theirs before create_by_name: create anything, and no patch of the lock
};

class InKube : public Env {
 public:
  InKube(kube::ApiServer* server, KubeStoreOptions::Kind kind, Role role)
      : server_(server), admin_(server->Admin()), kind_(kind), role_(role), name_(kube::FreshName()) {
    if (role != Role::kAdmin) Grant();
  }
  std::unique_ptr<Store> Open() override {
    KubeStoreOptions options;
    options.kind = kind_;
    options.name = name_;
    options.create_by_name = role_ != Role::kAdmin;
    return std::make_unique<OwnClient>(NewClient(), options);
  }
  void DeleteObject() override {
    const kube::Result r = admin_->Delete(Lock(), "", {In(5s)});
    if (!r.ok()) fprintf(stderr, "deleting: %s\n", r.error.message.c_str());
  }

  kube::Resource Lock() const {
    return kind_ == KubeStoreOptions::Kind::kLease
               ? kube::Resource{"coordination.k8s.io", "v1", "default", "leases", name_, ""}
               : kube::Resource{"", "v1", "default", "configmaps", name_, ""};
  }
  kube::Client& admin() { return *admin_; }
  std::unique_ptr<kube::Client> NewClient() const {
    if (role_ == Role::kAdmin) return server_->Admin();
    kube::ClusterConfig config = admin_->config();
    config.kubeconfig.clear();
    config.token = {"", token_};
    return *kube::Client::Create(config, {.rate = 1000, .burst = 1000});
  }

 private:
  Json Post(const kube::Resource& where, Json object) {
    object["metadata"]["name"] = name_;
    const kube::Result r = admin_->Create(where, object, {In(10s)});
    EXPECT_TRUE(r.ok()) << r.error.message;
    return r.object.value_or(Json::object());
  }

  void Grant() {
    constexpr char kRbac[] = "rbac.authorization.k8s.io";
    const auto rule = [](const char* group, const char* plural, const std::vector<std::string>& names,
                         const std::vector<std::string>& verbs) {
      return Json{
          {"apiGroups", {group}}, {"resources", {plural}}, {"resourceNames", names}, {"verbs", verbs}};
    };
    const kube::Resource lock = Lock();
    Json rules = Json::array();
    rules.push_back(rule(lock.group.c_str(), lock.plural.c_str(), {name_}, {"get", "update", "watch"}));
    if (kind_ == KubeStoreOptions::Kind::kLease)
      rules.push_back(rule("", "configmaps", {name_}, {"get", "patch"}));
    for (const auto& [group, plural] :
         {std::pair("", "configmaps"), std::pair("coordination.k8s.io", "leases")}) {
      rules.push_back(role_ == Role::kByName ? rule(group, plural, {name_}, {"create", "patch"})
                                             : rule(group, plural, {}, {"create"}));
    }
    Post({"", "v1", "default", "serviceaccounts", "", ""}, Json::object());
    Post({kRbac, "v1", "default", "roles", "", ""}, {{"rules", rules}});
    Post({kRbac, "v1", "default", "rolebindings", "", ""},
         {{"roleRef", {{"apiGroup", kRbac}, {"kind", "Role"}, {"name", name_}}},
          {"subjects", {{{"kind", "ServiceAccount"}, {"name", name_}, {"namespace", "default"}}}}});
    token_ = kube::TextAt(Post({"", "v1", "default", "serviceaccounts", name_, "token"}, Json::object()),
                          "status", nullptr, "token");
    // The server learns of a Role through a watch.
    const auto client = NewClient();
    const MonoTime end = In(10s);
    while (!client->Get(lock, {end}).IsNotFound() && BootClock().Now() < end)
      std::this_thread::sleep_for(10ms);
  }

  kube::ApiServer* const server_;
  const std::unique_ptr<kube::Client> admin_;
  const KubeStoreOptions::Kind kind_;
  const Role role_;
  const std::string name_;
  std::string token_;
};

using K = KubeStoreOptions::Kind;

template <K kind, Role role>
std::unique_ptr<Env> Make(std::string* why) {
  kube::ApiServer* const server = kube::ApiServer::Get(why);
  if (server == nullptr) return nullptr;
  return std::make_unique<InKube>(server, kind, role);
}

// What creating by server-side apply could get wrong and a POST cannot.
class CreateByName : public testing::TestWithParam<K> {
 protected:
  void SetUp() override {
    std::string why;
    server_ = kube::ApiServer::Get(&why);
    if (server_ == nullptr) GTEST_SKIP() << why;
    env_ = std::make_unique<InKube>(server_, GetParam(), Role::kByName);
  }
  void ExpectRefusedAndUntouched() {
    const kube::Result before = env_->admin().Get(env_->Lock(), {In(5s)});
    ASSERT_TRUE(before.ok()) << before.error.message;
    const StoreAnswer answer = env_->Open()->Create(document_, In(5s));
    EXPECT_EQ(answer.outcome, StoreOutcome::kConflict) << answer.detail;
    EXPECT_EQ(env_->admin().Get(env_->Lock(), {In(5s)}).object, before.object);
  }

  const Document document_{R"({"holderIdentity":"a","leaseDurationSeconds":10})", "1", "{}"};
  kube::ApiServer* server_ = nullptr;
  std::unique_ptr<InKube> env_;
};

TEST_P(CreateByName, TheSameRecordIsRefusedAlsoWithoutManagedFields) {
  ASSERT_EQ(env_->Open()->Create(document_, In(5s)).outcome, StoreOutcome::kOk);
  ExpectRefusedAndUntouched();
  const Json clear = Json::parse(R"({"metadata": {"managedFields": [{}]}})");
  const kube::Result cleared = env_->admin().Patch(env_->Lock(), kube::PatchType::kMerge, clear, {In(5s)});
  ASSERT_TRUE(cleared.ok()) << cleared.error.message;
  ASSERT_FALSE(cleared.object.value_or(Json())["metadata"].contains("managedFields"));
  ExpectRefusedAndUntouched();
}

TEST_P(CreateByName, AForeignElectorsLockIsRefused) {
  Json object = Json::parse(
      GetParam() == K::kLease
          ? R"({"spec": {"holderIdentity": "b"}})"
          : R"({"metadata": {"annotations": {"control-plane.alpha.kubernetes.io/leader": "{\"holderIdentity\":\"b\"}"}}})");
  kube::Resource where = env_->Lock();
  object["metadata"]["name"] = std::exchange(where.name, "");
  ASSERT_TRUE(env_->admin().Create(where, object, {In(5s)}).ok());
  ExpectRefusedAndUntouched();
}

TEST_P(CreateByName, OfManyCreatorsOneWinsEveryTime) {
  std::vector<std::unique_ptr<Store>> stores(5);
  for (auto& store : stores) store = env_->Open();
  for (int round = 0; round < 40; ++round) {
    std::atomic<int> won = 0;
    std::vector<std::thread> threads;
    threads.reserve(stores.size());
    for (const auto& store : stores) {
      threads.emplace_back([&, one = store.get()] {
        won += one->Create(document_, In(10s)).outcome == StoreOutcome::kOk ? 1 : 0;
      });
    }
    for (std::thread& thread : threads) thread.join();
    ASSERT_EQ(won, 1) << "round " << round;
    env_->DeleteObject();
  }
}

TEST_P(CreateByName, NoOtherNameCanBeCreated) {
  KubeStoreOptions options;
  options.kind = GetParam();
  options.name = kube::FreshName();
  for (const bool by_name : {true, false}) {
    options.create_by_name = by_name;
    const StoreAnswer answer = OwnClient(env_->NewClient(), options).Create(document_, In(5s));
    EXPECT_EQ(answer.outcome, StoreOutcome::kUnknown);
    EXPECT_NE(answer.detail.find("forbidden"), std::string::npos) << answer.detail;
  }
}

TEST_P(CreateByName, AFormerRoleStillCreates) {
  InKube former(server_, GetParam(), Role::kFormer);
  EXPECT_EQ(former.Open()->Create(document_, In(5s)).outcome, StoreOutcome::kOk);
  EXPECT_EQ(former.Open()->Create(document_, In(5s)).outcome, StoreOutcome::kConflict);
}

INSTANTIATE_TEST_SUITE_P(Kinds, CreateByName, testing::Values(K::kConfigMap, K::kLease));

}  // namespace

std::vector<Kind> Kinds() {
  return {{"ConfigMap", Make<K::kConfigMap, Role::kAdmin>},
          {"Lease", Make<K::kLease, Role::kAdmin>},
          {"ConfigMapByName", Make<K::kConfigMap, Role::kByName>},
          {"LeaseByName", Make<K::kLease, Role::kByName>}};
}

}  // namespace mainstay::lease
