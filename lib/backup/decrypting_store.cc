#include "lib/backup/decrypting_store.h"

#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/age/age.h"
#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

using store::ObjectInfo;
using store::ObjectStore;

class DecryptingStore : public ObjectStore {
 public:
  DecryptingStore(std::unique_ptr<ObjectStore> inner, std::vector<AgeIdentity> identities)
      : inner_(std::move(inner)), identities_(std::move(identities)) {}

  absl::Status PutNew(const std::string& name, const store::Content& content, MonoTime deadline) override {
    return inner_->PutNew(name, content, deadline);
  }
  absl::Status Get(const std::string& name, const store::Range& range, const store::Sink& sink,
                   MonoTime deadline) override;
  absl::StatusOr<std::vector<ObjectInfo>> List(const store::ListQuery& query, MonoTime deadline) override {
    return inner_->List(query, deadline);
  }
  absl::Status ListEach(store::ListQuery query, const Each& each, MonoTime deadline) override {
    return inner_->ListEach(std::move(query), each, deadline);
  }
  absl::Status Delete(const std::string& name, MonoTime deadline) override {
    return inner_->Delete(name, deadline);
  }
  absl::StatusOr<bool> RefusesOverwrites(MonoTime deadline) override {
    return inner_->RefusesOverwrites(deadline);
  }
  bool MayBeUnmounted() const override { return inner_->MayBeUnmounted(); }
  void Interrupt() override { inner_->Interrupt(); }
  std::string Describe() const override { return inner_->Describe(); }

 private:
  const std::unique_ptr<ObjectStore> inner_;
  const std::vector<AgeIdentity> identities_;
};

absl::Status DecryptingStore::Get(const std::string& name, const store::Range& range, const store::Sink& sink,
                                  MonoTime deadline) {
  if (!absl::EndsWith(name, kAgeSuffix)) return inner_->Get(name, range, sink, deadline);
  if (range.offset != 0 || range.length != UINT64_MAX)
    return absl::InvalidArgumentError("an encrypted object can only be read whole");
  if (identities_.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat(name,
                     " is encrypted; name the file with a private key of backup.recipients: --identity FILE "
                     "(- is standard input), or "
                     "restore.identity in the configuration (the chart's restore.identitySecret)"));
  }
  Decryptor plain(identities_, sink);
  MAINSTAY_RETURN_IF_ERROR(inner_->Get(
      name, range, [&](absl::string_view piece) { return plain.Write(piece); }, deadline));
  return plain.Finish();
}

}  // namespace

std::unique_ptr<ObjectStore> WithIdentities(std::unique_ptr<ObjectStore> store,
                                            std::vector<AgeIdentity> identities) {
  return std::make_unique<DecryptingStore>(std::move(store), std::move(identities));
}

}  // namespace mainstay::backup
