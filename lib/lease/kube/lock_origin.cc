#include "lib/lease/kube/lock_origin.h"

#include <tuple>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/strings.h"
#include "lib/kube/object.h"
#include "lib/lease/kube/kube_store_text.h"

namespace mainstay::lease {
namespace {

constexpr char kHomeAnnotation[] = "mainstay.io/home";
constexpr char kStampAnnotation[] = "mainstay.io/stamp";
constexpr char kBackupsAnnotation[] = "mainstay.io/backups";
constexpr char kCopyOfBackupsAnnotation[] = "mainstay.io/copy-of-backups";
constexpr size_t kMaxNote = 400;  // a namespace and a name have at most 317 bytes

std::string NoteOf(const Json& object, const char* key) {
  return Cut(kube::TextAt(object, "metadata", "annotations", key), kMaxNote);
}

void PutNote(Json* object, const char* key, const std::string& text) {
  SetText(object, "metadata", "annotations", key, text);
  if (text.empty()) (*object)["metadata"]["annotations"].erase(key);
}

}  // namespace

LockOrigin::LockOrigin(std::string home, std::function<void()> changed) : changed_(std::move(changed)) {
  origin_.home = std::move(home);
}

void LockOrigin::Remember(const Origin& saved) {
  const std::lock_guard<std::mutex> lock(mutex_);
  unwritten_ = !saved.home.empty() && saved.home != origin_.home;
  origin_.copy_of = unwritten_ ? saved.home : saved.copy_of;
  origin_.copy_of_backups = unwritten_ ? saved.backups : saved.copy_of_backups;
}

void LockOrigin::SetBackups(std::string backups) {
  const std::lock_guard<std::mutex> lock(mutex_);
  origin_.backups = std::move(backups);
}

Origin LockOrigin::Current() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return origin_;
}

bool LockOrigin::Recorded() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return seen_own_ && !unwritten_;
}

std::string LockOrigin::See(const Json& object) {
  const std::string home = NoteOf(object, kHomeAnnotation);
  if (home.empty()) return "";  // only older agents have written it
  const std::string stamp = NoteOf(object, kStampAnnotation);
  const std::string uid = stamp.substr(stamp.find('@') + 1);  // "": the write created the object
  std::unique_lock<std::mutex> lock(mutex_);
  const auto before = std::tuple(origin_, unwritten_, seen_own_);
  // A member that saw the lock before it was replaced is of the original: somebody put a saved lock back.
  const bool copy =
      home != origin_.home || (!uid.empty() && uid != kube::MetaText(object, "uid") && !seen_own_);
  if (copy) {
    origin_.copy_of = home;
    origin_.copy_of_backups = NoteOf(object, kBackupsAnnotation);
    unwritten_ = true;
  } else {
    seen_own_ = true;
    if (std::string copy_of = NoteOf(object, kCopyOfAnnotation); !copy_of.empty() || !unwritten_) {
      origin_.copy_of = std::move(copy_of);
      origin_.copy_of_backups = origin_.copy_of.empty() ? "" : NoteOf(object, kCopyOfBackupsAnnotation);
      unwritten_ = false;
    }
  }
  const bool changed = before != std::tuple(origin_, unwritten_, seen_own_);
  lock.unlock();
  if (changed && changed_) changed_();
  // An older agent keeps these annotations as they are. If it wrote last, they say nothing about the record.
  if (!copy || !absl::StartsWith(stamp, absl::StrCat(NoteOf(object, kWriteAnnotation), "@"))) return "";
  return absl::StrCat("it is a copy of the lock ", home, ", and names that cluster's members");
}

void LockOrigin::Stamp(Json* object) {
  const Origin origin = Current();
  PutNote(object, kHomeAnnotation, origin.home);
  PutNote(object, kStampAnnotation,
          absl::StrCat(NoteOf(*object, kWriteAnnotation), "@", kube::MetaText(*object, "uid")));
  PutNote(object, kBackupsAnnotation, origin.backups);
  PutNote(object, kCopyOfAnnotation, origin.copy_of);
  PutNote(object, kCopyOfBackupsAnnotation, origin.copy_of_backups);
}

}  // namespace mainstay::lease
