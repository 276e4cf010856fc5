// The fake storages of this directory, each with credentials that it accepts.
#ifndef MAINSTAY_TEST_STORE_FAKE_STORAGES_H_
#define MAINSTAY_TEST_STORE_FAKE_STORAGES_H_

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "lib/store/object_store.h"
#include "test/store/storage_process.h"

namespace mainstay::store {

class FakeStorage {
 public:
  explicit FakeStorage(const std::string& script) : server_(script) {}
  virtual ~FakeStorage() = default;
  virtual std::string Url(const std::string& bucket, const std::string& prefix) const = 0;
  // Credentials that the storage accepts from now on, instead of the former ones, and that a client has only
  // after WriteKeys.
  virtual void RotateKeys() = 0;
  virtual void WriteKeys() const = 0;
  // What must never be shown.
  virtual std::string Secret() const = 0;

  StoreOptions Options(const std::string& bucket = "backups") const {
    return {.url = Url(bucket, "some/prefix"), .credentials_dir = server_.keys.path()};
  }
  Json Control(const Json& wanted) const { return server_.Control(wanted); }
  const TempDir& keys() const { return server_.keys; }
  std::string endpoint() const { return server_.endpoint(); }

 private:
  StorageProcess server_;
};

class FakeS3 : public FakeStorage {
 public:
  FakeS3() : FakeStorage("s3_server.py") { WriteKeys(); }
  std::string Url(const std::string& bucket, const std::string& prefix) const override {
    return absl::StrCat("s3://", bucket, "/", prefix, "?endpoint=", endpoint());
  }
  void RotateKeys() override {
    id_ = "new-id";
    secret_ = "new-secret";
    Control({{"keys", {{id_, secret_}}}});
  }
  void WriteKeys() const override {
    keys().Write("AWS_ACCESS_KEY_ID", id_ + "\n");
    keys().Write("AWS_SECRET_ACCESS_KEY", secret_);
    if (id_ == "new-id") keys().Write("AWS_SESSION_TOKEN", "a/long+token==\n");
  }
  std::string Secret() const override { return secret_; }

 private:
  std::string id_ = "test-id", secret_ = "test-secret";
};

class FakeAzure : public FakeStorage {
 public:
  // `sas`: with a SAS token instead of the account's key.
  explicit FakeAzure(bool sas) : FakeStorage("azure_server.py"), sas_(sas) { WriteKeys(); }
  std::string Url(const std::string& bucket, const std::string& prefix) const override {
    return absl::StrCat("azure://account/", bucket, "/", prefix, "?endpoint=", endpoint());
  }
  void RotateKeys() override {
    key_ = "bmV3LXNlY3JldA==";
    signature_ = "newly%2Bsigned%3D";
    Control({{"keys", {{"account", key_}, {"sas", "newly+signed="}}}});
  }
  void WriteKeys() const override {
    if (sas_) {
      keys().Write("AZURE_STORAGE_SAS_TOKEN", "?sv=2021-12-02&sp=rwdl&sr=c&sig=" + signature_ + "\n");
    } else {
      keys().Write("AZURE_STORAGE_KEY", key_ + "\n");
    }
  }
  std::string Secret() const override { return sas_ ? signature_ : key_; }

 private:
  const bool sas_;
  std::string key_ = "dGVzdC1zZWNyZXQtb2YtYXp1cmU=", signature_ = "signed-by-a-test%2B%2F%3D";
};

// An RSA key in PEM form.
class RsaKey {
 public:
  RsaKey() : key_(EVP_RSA_gen(2048), &EVP_PKEY_free) {}
  std::string Private() const {
    return Text([&](BIO* bio) {
      PEM_write_bio_PKCS8PrivateKey(bio, key_.get(), nullptr, nullptr, 0, nullptr, nullptr);
    });
  }
  std::string Public() const {
    return Text([&](BIO* bio) { PEM_write_bio_PUBKEY(bio, key_.get()); });
  }

 private:
  template <class Write>
  static std::string Text(Write write) {
    const std::unique_ptr<BIO, int (*)(BIO*)> bio(BIO_new(BIO_s_mem()), &BIO_free);
    write(bio.get());
    char* data = nullptr;
    const long size = BIO_get_mem_data(bio.get(), &data);
    return std::string(data, static_cast<size_t>(size));
  }
  std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)> key_;
};

class FakeGcs : public FakeStorage {
 public:
  FakeGcs() : FakeStorage("gcs_server.py") {
    Accept();
    WriteKeys();
  }
  std::string Url(const std::string& bucket, const std::string& prefix) const override {
    return absl::StrCat("gs://", bucket, "/", prefix, "?endpoint=", endpoint());
  }
  void RotateKeys() override {
    key_ = std::make_shared<const RsaKey>();
    Accept();
  }
  void WriteKeys() const override {
    const Json json = {{"type", "service_account"},          {"client_email", kEmail},
                       {"private_key_id", "0123456789a"},    {"private_key", key_->Private()},
                       {"token_uri", endpoint() + "/token"}, {"client_id", "1"}};
    keys().Write("GOOGLE_APPLICATION_CREDENTIALS", json.dump(2));
  }
  std::string Secret() const override { return key_->Private().substr(100, 40); }

 private:
  static constexpr char kEmail[] = "backups@project.iam.gserviceaccount.com";
  void Accept() const { Control({{"keys", {{kEmail, key_->Public()}}}, {"revoke", true}}); }
  static std::shared_ptr<const RsaKey> First() {  // drawing one takes a while
    static const auto key = std::make_shared<const RsaKey>();
    return key;
  }
  std::shared_ptr<const RsaKey> key_ = First();
};

class FakeProxy : public StorageProcess {
 public:
  // `endpoints`: of the fakes that it may connect to.
  explicit FakeProxy(const std::vector<std::string>& endpoints) : StorageProcess("proxy_server.py") {
    Json ports = Json::array();
    for (const std::string& endpoint : endpoints) ports.push_back(net::ParseUrl(endpoint)->port);
    Control({{"options", {{"ports", ports}}}});
  }
  // Asked for since the last look: "CONNECT HOST:PORT".
  std::vector<std::string> Tunnels() const {
    return Control(Json::object())["requests"].get<std::vector<std::string>>();
  }
};

inline std::unique_ptr<FakeStorage> MakeFakeStorage(const std::string& kind) {
  if (kind == "gcs") return std::make_unique<FakeGcs>();
  if (kind == "azure" || kind == "azure_sas") return std::make_unique<FakeAzure>(kind == "azure_sas");
  return std::make_unique<FakeS3>();
}

}  // namespace mainstay::store

#endif  // MAINSTAY_TEST_STORE_FAKE_STORAGES_H_
