#include "agent/coordinator/lock_document.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/result.h"
#include "lib/lease/file_store.h"
#include "lib/lease/kube/kube_store.h"

namespace mainstay::agent {
namespace {

constexpr size_t kMaxLock = 4 << 20;

absl::Status OutOfReach(const std::string& where) {
  return absl::FailedPreconditionError(
      absl::StrCat("plans and shared settings are stored beside the cluster's lock, and ",
                   where.empty() ? "no lock is" : absl::StrCat(where, " is not"),
                   " within this coordinator's reach; ask an agent for each step instead (--address)"));
}

absl::StatusOr<std::unique_ptr<lease::Store>> OpenKube(const LockPlace& lock, absl::string_view object,
                                                       const std::string& name) {
  const std::vector<std::string> parts = absl::StrSplit(object, '/');
  if (lock.kube == nullptr || parts.size() != 2) return OutOfReach(lock.where);
  lease::KubeStoreOptions options;
  options.ns = parts[0];
  options.name = absl::StrCat(parts[1], "-", name);
  options.create_by_name = true;
  return lease::OpenKubeStore(lock.kube, std::move(options));
}

// On another machine the same path is another directory, perhaps with the lock of another cluster.
absl::Status CheckLockOwner(const LockPlace& lock, const std::string& directory) {
  const auto text = ReadFile(absl::StrCat(directory, "/lock.json"), kMaxLock);
  const auto file = text.ok() ? ParseJson(*text, kMaxLock) : absl::StatusOr<Json>(text.status());
  const auto state = file.ok() ? JsonView(&*file, "lock").String("state", kMaxLock)
                               : absl::StatusOr<std::string>(file.status());
  const auto record = state.ok() ? ParseJson(*state, kMaxLock) : absl::StatusOr<Json>(state.status());
  if (!record.ok() || !record->is_object()) return absl::OkStatus();  // the agents report a damaged lock
  const auto other = [&](const char* key, const std::string& wanted) {
    const std::string there = JsonView(&*record, "lock").StringOr(key, kMaxLock, "").value_or("");
    return !there.empty() && !wanted.empty() && there != wanted;
  };
  if (!other("cluster", lock.cluster) && !other("cluster_id", lock.data)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(directory, " on this coordinator's machine is the lock of another cluster, not of ",
                   lock.cluster, "; run a coordinator where the lock of ", lock.cluster, " is"));
}

absl::StatusOr<std::unique_ptr<lease::Store>> OpenStore(const LockPlace& lock, const std::string& name) {
  absl::string_view rest = lock.where;
  if (absl::ConsumePrefix(&rest, "configmap:") || absl::ConsumePrefix(&rest, "lease:"))
    return OpenKube(lock, rest, name);
  if (!absl::ConsumePrefix(&rest, "file:/")) return OutOfReach(lock.where);
  const std::string directory = absl::StrCat("/", rest);
  // The path comes from an agent, so accept only a directory that already holds a lock.
  struct stat st = {};
  if (stat(absl::StrCat(directory, "/lock.json").c_str(), &st) != 0 || !S_ISREG(st.st_mode))
    return absl::FailedPreconditionError(absl::StrCat(
        directory,
        " holds no lock that this coordinator can see; run it on the same machine, as the same user"));
  MAINSTAY_RETURN_IF_ERROR(CheckLockOwner(lock, directory));
  const std::string own = absl::StrCat(directory, "/", name);
  MAINSTAY_ASSIGN_OR_RETURN(std::unique_ptr<lease::FileStore> store, lease::FileStore::Open(own));
  // Agents read some of these documents, so give them to the lock's owner.
  const UniqueFd fd(open(own.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW));
  struct stat now = {};
  if (geteuid() == 0 && fd.valid() && fstat(fd.get(), &now) == 0 && now.st_uid != st.st_uid &&
      fchown(fd.get(), st.st_uid, st.st_gid) != 0)
    return ErrnoStatus(errno, "changing the owner of", own);
  return std::unique_ptr<lease::Store>(std::move(store));
}

absl::Status NotAnswered(const lease::StoreAnswer& answer) {
  return absl::UnavailableError(absl::StrCat(answer.detail, "; try again"));
}

}  // namespace

std::string LockDocumentPlace(const LockPlace& lock, const std::string& name) {
  const bool kube = !absl::StartsWith(lock.where, "file:");
  std::string out = lock.where;
  if (absl::StartsWith(out, "lease:")) out = absl::StrCat("configmap:", out.substr(6));
  return absl::StrCat(out, kube ? "-" : "/", name);
}

absl::StatusOr<LockDocument> ReadLockDocument(const LockPlace& lock, const std::string& name,
                                              MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::unique_ptr<lease::Store> store, OpenStore(lock, name));
  const lease::StoreAnswer answer = store->Read(deadline);
  if (answer.outcome == lease::StoreOutcome::kNotFound) return LockDocument{};
  if (answer.outcome == lease::StoreOutcome::kUnreadable)
    return absl::DataLossError(absl::StrCat(LockDocumentPlace(lock, name), " is damaged: ", answer.detail));
  if (answer.outcome != lease::StoreOutcome::kOk) return NotAnswered(answer);
  return LockDocument{answer.document.state, answer.version};
}

absl::StatusOr<std::string> WriteLockDocument(const LockPlace& lock, const std::string& name,
                                              const LockDocument& note, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::unique_ptr<lease::Store> store, OpenStore(lock, name));
  lease::Document document;
  document.state = note.text;
  const lease::StoreAnswer answer = note.version.empty() ? store->Create(document, deadline)
                                                         : store->Update(document, note.version, deadline);
  if (answer.outcome == lease::StoreOutcome::kOk) return answer.version;
  // An earlier attempt of ours may have been written after all.
  const lease::StoreAnswer now = store->Read(deadline);
  if (now.outcome == lease::StoreOutcome::kOk && now.document == document) return now.version;
  if (answer.outcome == lease::StoreOutcome::kUnknown) return NotAnswered(answer);
  return absl::AbortedError(absl::StrCat(LockDocumentPlace(lock, name),
                                         " was written by another coordinator meanwhile; try again"));
}

}  // namespace mainstay::agent
