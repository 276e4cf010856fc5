// The real servers over TLS 1.3: each method of each service, called by each role.
#include <gmock/gmock.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/security/credentials.h>
#include <gtest/gtest.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <future>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/rpc/api/rights.h"
#include "lib/rpc/server.h"
#include "test/unit/rpc/fake_agent_api.h"
#include "test/unit/rpc/fake_coordinator.h"
#include "test/unit/rpc/pki.h"

namespace mainstay::rpc {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class RolesTest : public ::testing::Test {
 protected:
  RolesTest() {
    char dir[] = "/tmp/roles_test.XXXXXX";
    EXPECT_NE(mkdtemp(dir), nullptr);
    dir_ = dir;
  }
  ~RolesTest() override {
    for (const char* name : {"/ca", "/cert", "/key"}) unlink((dir_ + name).c_str());
    rmdir(dir_.c_str());
  }
  std::shared_ptr<TlsFiles> Files(const std::string& name) const {
    const Leaf leaf = ca_.Issue({.name = "server", .san = "DNS:" + name});
    EXPECT_TRUE(AtomicWriteFile(dir_ + "/ca", ca_.pem()).ok());
    EXPECT_TRUE(AtomicWriteFile(dir_ + "/cert", leaf.cert).ok());
    EXPECT_TRUE(AtomicWriteFile(dir_ + "/key", leaf.key).ok());
    auto files =
        TlsFiles::Open({.ca = dir_ + "/ca", .cert = dir_ + "/cert", .key = dir_ + "/key", .peer_name = name});
    EXPECT_TRUE(files.ok()) << files.status();
    return files.ok() ? *files : nullptr;
  }
  std::shared_ptr<grpc::Channel> Channel(const std::string& address, const std::string& server, Role role,
                                         const std::string& cluster) const {
    const Leaf leaf =
        ca_.Issue({.name = "x", .san = "URI:" + ToUri({cluster, role, "tester"}), .usage = "clientAuth"});
    grpc::ChannelArguments args;
    args.SetSslTargetNameOverride(server);
    args.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    return grpc::CreateCustomChannel(address, grpc::SslCredentials({ca_.pem(), leaf.key, leaf.cert}), args);
  }
  static grpc::Status Call(const std::shared_ptr<grpc::Channel>& channel, const std::string& method) {
    grpc::GenericStub stub(channel);
    grpc::ClientContext context;
    // Some allowed ones are streams without an end.
    context.set_deadline(std::chrono::system_clock::now() + milliseconds(MayEnd(method) ? 10000 : 300));
    const grpc::Slice nothing("");
    grpc::ByteBuffer request(&nothing, 1);
    grpc::ByteBuffer reply;
    std::promise<grpc::Status> done;
    stub.UnaryCall(&context, method, {}, &request, &reply, [&](const grpc::Status& s) { done.set_value(s); });
    return done.get_future().get();
  }
  static bool MayEnd(const std::string& method) {
    return !absl::EndsWith(method, "/Watch") && !absl::StrContains(method, "reflection");
  }

  void TryAll(const std::string& service, const std::string& address, const std::string& server,
              const std::string& cluster) const {
    for (const Role role : kRoles) {
      if (cluster == "*" && role == Role::kAgent) continue;  // there is no such identity
      const auto channel = Channel(address, server, role, cluster);
      for (const Right& r : Rights()) {
        const std::string method = r.method;
        if (!absl::StrContains(method, service) && !absl::StartsWith(method, "/grpc.")) continue;
        const grpc::Status status = Call(channel, method);
        EXPECT_NE(status.error_code(), grpc::StatusCode::UNAVAILABLE) << status.error_message();
        EXPECT_EQ(status.error_code() != grpc::StatusCode::PERMISSION_DENIED, MayCall(role, method))
            << ToString(role) << " " << method << ": " << status.error_code() << " "
            << status.error_message();
      }
      const grpc::Status none = Call(channel, "/mainstay.v1.Agent/Explode");
      EXPECT_EQ(none.error_code(), grpc::StatusCode::UNIMPLEMENTED) << none.error_message();
    }
  }

  const Authority ca_{"authority"};
  std::string dir_;
};

TEST_F(RolesTest, AnAgentAnswersWhoMay) {
  FakeAgentApi api("b");
  std::vector<CallRecord> records;
  std::mutex mu;
  const std::string name = "agent.demo.mainstay";
  const auto server = Server::Start({.address = "127.0.0.1:0",
                                     .tls = Files(name),
                                     .cluster = "demo",
                                     .member = "b",
                                     .api = &api,
                                     .audit = [&](const CallRecord& r) {
                                       std::lock_guard lock(mu);
                                       records.push_back(r);
                                     }});
  ASSERT_TRUE(server.ok()) << server.status();
  TryAll(".Agent/", (*server)->address(), name, "demo");
  // Another cluster's administrator is nobody here.
  const auto stranger =
      Call(Channel((*server)->address(), name, Role::kAdmin, "other"), "/grpc.health.v1.Health/Check");
  EXPECT_EQ(stranger.error_code(), grpc::StatusCode::PERMISSION_DENIED);
  std::lock_guard lock(mu);
  const auto refused =
      std::find_if(records.begin(), records.end(), [](const CallRecord& r) { return r.authn == "none"; });
  ASSERT_NE(refused, records.end());
  EXPECT_EQ(refused->command.actor, "tester");
  EXPECT_THAT(refused->refused, ::testing::HasSubstr("PERMISSION_DENIED: the role viewer may not do that"));
}

TEST_F(RolesTest, ACoordinatorAnswersWhoMay) {
  FakeCoordinator api;
  const std::string name = "coordinator.mainstay";
  const auto server = Server::Start({.address = "127.0.0.1:0", .tls = Files(name), .coordinator = &api});
  ASSERT_TRUE(server.ok()) << server.status();
  TryAll(".Coordinator/", (*server)->address(), name, "*");
  const auto one =
      Call(Channel((*server)->address(), name, Role::kAdmin, "pg"), "/mainstay.v1.Coordinator/ListClusters");
  EXPECT_EQ(one.error_code(), grpc::StatusCode::PERMISSION_DENIED);
  EXPECT_THAT(one.error_message(), ::testing::HasSubstr("a coordinator requires one for all clusters"));
}

// Whether a handshake of that version only comes through, with a certificate that is fine.
bool Handshakes(const std::string& address, const std::string& ca, const Leaf& leaf, int version) {
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(SSL_CTX_new(TLS_client_method()),
                                                                  SSL_CTX_free);
  SSL_CTX_set_min_proto_version(context.get(), version);
  SSL_CTX_set_max_proto_version(context.get(), version);
  const auto bio = [](const std::string& text) {
    return BIO_new_mem_buf(text.data(), static_cast<int>(text.size()));
  };
  BIO* cert = bio(leaf.cert);
  BIO* key = bio(leaf.key);
  X509* const x = PEM_read_bio_X509(cert, nullptr, nullptr, nullptr);
  EVP_PKEY* const k = PEM_read_bio_PrivateKey(key, nullptr, nullptr, nullptr);
  SSL_CTX_use_certificate(context.get(), x);
  SSL_CTX_use_PrivateKey(context.get(), k);
  X509_free(x);
  EVP_PKEY_free(k);
  BIO_free(cert);
  BIO_free(key);
  BIO* const connection = BIO_new_ssl_connect(context.get());
  SSL* ssl = nullptr;
  BIO_get_ssl(connection, &ssl);
  const unsigned char h2[] = {2, 'h', '2'};
  SSL_set_alpn_protos(ssl, h2, sizeof h2);
  BIO_set_conn_hostname(connection, address.c_str());
  const bool done = BIO_do_connect(connection) == 1 && BIO_do_handshake(connection) == 1;
  BIO_free_all(connection);
  (void)ca;
  return done;
}

TEST_F(RolesTest, TlsIsOfVersion13AlsoAfterNewCertificates) {
  FakeAgentApi api("b");
  const std::string name = "agent.demo.mainstay";
  const auto server = Server::Start(
      {.address = "127.0.0.1:0", .tls = Files(name), .cluster = "demo", .member = "b", .api = &api});
  ASSERT_TRUE(server.ok()) << server.status();
  const Leaf leaf = ca_.Issue({});
  EXPECT_TRUE(Handshakes((*server)->address(), ca_.pem(), leaf, TLS1_3_VERSION));
  EXPECT_FALSE(Handshakes((*server)->address(), ca_.pem(), leaf, TLS1_2_VERSION));
  EXPECT_FALSE(Handshakes((*server)->address(), ca_.pem(), leaf, TLS1_2_VERSION));
  EXPECT_TRUE(Handshakes((*server)->address(), ca_.pem(), leaf, TLS1_3_VERSION));
}

}  // namespace
}  // namespace mainstay::rpc
