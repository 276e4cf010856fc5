#include "lib/lease/kube/kube_store_object.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/random.h"
#include "lib/lease/kube/kube_store_text.h"

namespace mainstay::lease {
namespace {

constexpr Duration kOpenPatience = std::chrono::milliseconds(2500);
// A watch that ends sooner than this ended for no good reason.
constexpr Duration kShortLife = std::chrono::seconds(5);

StoreAnswer Unknown(absl::string_view detail) {
  return {StoreOutcome::kUnknown, "", {}, absl::StrCat("kube store: ", detail)};
}

VersionedObject ToVersioned(Json object) {
  VersionedObject held;
  held.version = VersionOf(object);
  held.object = std::make_shared<const Json>(std::move(object));
  return held;
}

// Spreads reconnects when the API server comes back.
Duration Jittered(Duration d) {
  return d / 2 + Duration(static_cast<int64_t>(RandomUint64() % static_cast<uint64_t>(d.count())));
}

}  // namespace

StoreAnswer ToAnswer(const kube::Error& error) {
  const std::string detail = absl::StrCat("kube store: ", error.message);
  if (error.code == 404 && error.reason == "NotFound" && error.details_kind != "namespaces")
    return {StoreOutcome::kNotFound, "", {}, detail};
  if (error.code == 409 && (error.reason == "Conflict" || error.reason == "AlreadyExists"))
    return {StoreOutcome::kConflict, "", {}, detail};
  return {StoreOutcome::kUnknown, "", {}, detail};
}

kube::Result CreateObject(kube::Client* client, const kube::Resource& what, const Json& object, bool by_name,
                          const kube::Call& call) {
  if (by_name) {
    kube::Result applied = client->CreateByName(what, object, call);
    // A Role from before allows only the POST.
    if (applied.error.code != 403 || !absl::StrContains(applied.error.message, " cannot patch "))
      return applied;
  }
  kube::Resource where = what;
  where.name.clear();
  return client->Create(where, object, call);
}

bool Exists(const kube::Error& error) {
  return error.reason == "AlreadyExists" ||
         (error.reason == "Conflict" && absl::StrContains(error.message, "Apply failed with "));
}

LockObject::LockObject(kube::Client* client, kube::Resource resource, const KubeStoreOptions& options)
    : client_(client),
      resource_(std::move(resource)),
      origin_(options.origin),
      create_by_name_(options.create_by_name) {}

// ---- calls ----

std::optional<StoreAnswer> LockObject::RefuseCopy(const VersionedObject& held) {
  std::string copy = origin_ == nullptr ? "" : origin_->See(*held.object);
  if (copy.empty()) return std::nullopt;
  return StoreAnswer{StoreOutcome::kUnreadable, held.version, {}, std::move(copy)};
}

void LockObject::Keep(const VersionedObject& held) {
  if (origin_ != nullptr) origin_->See(*held.object);
  const std::lock_guard<std::mutex> lock(mutex_);
  answered_ = held;
}

VersionedObject LockObject::Cached(const std::string& version) {
  const std::lock_guard<std::mutex> lock(mutex_);
  for (const VersionedObject* held : {&answered_, &watched_})
    if (held->object != nullptr && held->version == version) return *held;
  return {};
}

StoreAnswer LockObject::Get(MonoTime deadline, VersionedObject* held) {
  kube::Result r = client_->Get(resource_, CallUntil(deadline));
  if (!r.ok()) return ToAnswer(r.error);
  *held = ToVersioned(*std::move(r.object));
  if (held->version.empty()) return Unknown("the API server's object has no uid or resourceVersion");
  Keep(*held);
  return {StoreOutcome::kOk, held->version, {}, ""};
}

StoreAnswer LockObject::Post(Json object, MonoTime deadline, VersionedObject* held) {
  if (origin_ != nullptr) origin_->Stamp(&object);
  kube::Result r = CreateObject(client_, resource_, object, create_by_name_, CallUntil(deadline));
  if (!r.ok()) {
    StoreAnswer answer = ToAnswer(r.error);
    // 404 on creation is about the namespace.
    const bool exists = Exists(r.error);
    if (answer.outcome == StoreOutcome::kNotFound || (answer.outcome == StoreOutcome::kConflict && !exists))
      answer.outcome = StoreOutcome::kUnknown;
    return answer;
  }
  *held = ToVersioned(*std::move(r.object));
  if (held->version.empty()) return Unknown("the API server's object has no uid or resourceVersion");
  Keep(*held);
  return {StoreOutcome::kOk, held->version, {}, ""};
}

StoreAnswer LockObject::Put(const std::string& if_version, const Change& change, MonoTime deadline,
                            VersionedObject* held) {
  VersionedObject base = Cached(if_version);
  if (base.object == nullptr) {  // not cached; rare, for example after a restart
    StoreAnswer now = Get(deadline, &base);
    if (now.outcome != StoreOutcome::kOk) return now;
    if (now.version != if_version) {
      return {StoreOutcome::kConflict,
              "",
              {},
              absl::StrCat("kube store: version is ", now.version, ", not ", if_version, "; read it")};
    }
  }
  Json next = *base.object;
  StoreAnswer refused = change(&next);
  if (refused.outcome != StoreOutcome::kOk) return refused;
  if (origin_ != nullptr) {
    origin_->See(*base.object);  // the watch may have shown an older one since
    origin_->Stamp(&next);
  }
  kube::Result r = client_->Replace(resource_, next, CallUntil(deadline));
  if (!r.ok()) {
    StoreAnswer answer = ToAnswer(r.error);
    // Only "the object has been modified" is a certain conflict. Another 409 (uid, quota) needs a read.
    const bool plain = r.error.details_kind == resource_.plural &&
                       absl::StrContains(r.error.message, "the object has been modified");
    if (answer.outcome == StoreOutcome::kConflict && !plain)
      return AfterConflict(if_version, answer.detail, deadline);
    return answer;
  }
  *held = ToVersioned(*std::move(r.object));
  if (held->version.empty()) return Unknown("the API server's object has no uid or resourceVersion");
  Keep(*held);
  return {StoreOutcome::kOk, held->version, {}, ""};
}

// A PUT with a uid is answered 409 also when nothing is there, or when a quota was in the way, so read the
// object.
StoreAnswer LockObject::AfterConflict(const std::string& if_version, const std::string& said,
                                      MonoTime deadline) {
  VersionedObject held;
  const StoreAnswer now = Get(deadline, &held);
  if (now.outcome == StoreOutcome::kNotFound) return now;
  if (now.outcome == StoreOutcome::kOk && now.version == if_version)
    return {StoreOutcome::kUnknown, "", {}, said};
  return {StoreOutcome::kConflict, "", {}, said};
}

// ---- the watch ----

bool LockObject::TakeInterrupt() {
  const std::lock_guard<std::mutex> lock(mutex_);
  return std::exchange(interrupted_, false);
}

void LockObject::Interrupt() {
  const std::lock_guard<std::mutex> lock(mutex_);
  interrupted_ = true;
  if (watch_ != nullptr) watch_->Interrupt();
  wake_.notify_all();
}

void LockObject::Rest(MonoTime until) {
  std::unique_lock<std::mutex> lock(mutex_);
  while (!interrupted_) {
    const Duration left = until - BootClock().Now();
    if (left <= Duration::zero()) return;
    wake_.wait_for(lock, std::min<Duration>(left, std::chrono::seconds(1)));
  }
}

void LockObject::DropWatch(const std::string& why) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    watch_.reset();
  }
  if (why.empty()) {  // a normal end: reopen at once
    backoff_.Reset();
    next_open_ = BootClock().Now() + std::chrono::milliseconds(20);
    return;
  }
  next_open_ = BootClock().Now() + Jittered(backoff_.NextDelay());
  if (backoff_.failures() == 1 || backoff_.failures() % 16 == 0) {
    Log(LogLevel::kWarn, "store", "the watch of the lock failed; reopening it",
        {{"problem", why}, {"failures", backoff_.failures()}});
  }
}

void LockObject::OpenWatch(MonoTime deadline) {
  kube::WatchOptions options;
  options.selector.field = absl::StrCat("metadata.name=", resource_.name);
  // "0": what is there now comes first, out of the server's cache, then every change. It may be old, but a
  // watch is a hint only; asked for consistently (no version) it would cost a quorum read.
  options.resource_version = "0";
  // It never resumes, so bookmarks are useless; with them Kubernetes 1.34 makes a "watch list" of it, which
  // it refuses on an etcd before 3.4.25.
  options.bookmarks = false;
  // Not all watches of a cluster end together.
  options.timeout = std::chrono::seconds(240 + RandomUint64() % 120);
  kube::Resource all = resource_;
  all.name.clear();
  kube::Error error;
  const MonoTime until = std::max(deadline, BootClock().Now() + kOpenPatience);
  std::shared_ptr<kube::Watch> watch =
      client_->OpenWatch(all, options, CallUntil(std::min(until, BootClock().Now() + kOpenPatience)), &error);
  if (watch == nullptr) return DropWatch(error.message);
  presence_ = Presence::kNothing;
  opened_at_ = BootClock().Now();
  const std::lock_guard<std::mutex> lock(mutex_);
  watch_ = std::move(watch);
  if (interrupted_) watch_->Interrupt();
}

void LockObject::TakeEvent(const kube::WatchEvent& event) {
  using Type = kube::WatchEvent::Type;
  if (event.type == Type::kBookmark || kube::MetaText(event.object, "name") != resource_.name) return;
  backoff_.Reset();
  const std::lock_guard<std::mutex> lock(mutex_);
  presence_ = event.type == Type::kDeleted ? Presence::kAbsent : Presence::kPresent;
  watched_ = event.type == Type::kDeleted ? VersionedObject{} : ToVersioned(event.object);
}

void LockObject::WatchStep(MonoTime deadline) {
  using Outcome = kube::Watch::Outcome;
  const MonoTime absent_at = opened_at_ + kAbsentAfter;
  kube::Watch::Item item =
      watch_->Next(presence_ == Presence::kNothing ? std::min(deadline, absent_at) : deadline);
  switch (item.got) {
    case Outcome::kEvent:
      return TakeEvent(item.event);
    case Outcome::kTimeout:
      if (presence_ == Presence::kNothing && BootClock().Now() >= absent_at) {
        const std::lock_guard<std::mutex> lock(mutex_);
        presence_ = Presence::kAbsent;
        watched_ = VersionedObject{};
      }
      return;
    case Outcome::kInterrupted:
      return;
    case Outcome::kEnded:
    case Outcome::kExpired: {
      const bool soon = BootClock().Now() < opened_at_ + kShortLife;
      return DropWatch(soon ? item.error.message : "");
    }
    case Outcome::kFailed:
      return DropWatch(item.error.message);
  }
}

bool LockObject::Await(const std::string& seen, MonoTime deadline, VersionedObject* held) {
  const std::lock_guard<std::mutex> waiter(waiter_);
  for (;;) {
    if (TakeInterrupt()) return false;
    if (watch_ != nullptr && presence_ != Presence::kNothing && watched_.version != seen) {
      *held = watched_;
      return true;
    }
    const MonoTime now = BootClock().Now();
    if (now >= deadline) return false;
    if (watch_ != nullptr) {
      WatchStep(deadline);
    } else if (now < next_open_) {
      Rest(std::min(next_open_, deadline));
    } else {
      OpenWatch(deadline);
    }
  }
}

}  // namespace mainstay::lease
