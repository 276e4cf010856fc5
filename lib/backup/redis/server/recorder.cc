#include "lib/backup/redis/server/recorder.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"

namespace mainstay::backup::redis {
namespace {

constexpr Duration kConnectTimeout = std::chrono::seconds(1);
constexpr Duration kChooseInterval =
    std::chrono::seconds(2);  // while it reads from the primary, or its source stalls
constexpr Duration kStalled = std::chrono::seconds(2);
constexpr Duration kSilent = std::chrono::seconds(30);
constexpr Duration kBatch = std::chrono::milliseconds(30);  // instead of waking for each write
constexpr size_t kSmallRead = 64 << 10;
constexpr size_t kMaxAwaited = 600;

uint64_t BacklogStart(const engine::redis::ReplicationFacts& r) {
  return static_cast<uint64_t>(std::max<int64_t>(r.backlog_first - 1, 0));
}

// The start of a full backlog moves on, and asking for a byte before it makes the server fork.
uint64_t SafeStart(const engine::redis::ReplicationFacts& r) {
  return std::max(BacklogStart(r),
                  static_cast<uint64_t>(std::max<int64_t>(r.offset - r.backlog_size / 8 * 7, 0)));
}

}  // namespace

absl::StatusOr<Recorder::Candidate> Recorder::Ask(const Source& source, uint64_t wanted) const {
  auto link = std::make_unique<ReplicaLink>(canceller_);
  MAINSTAY_RETURN_IF_ERROR(link->Connect(source, BootClock().Now() + kConnectTimeout));
  const engine::redis::ReplicationFacts& r = *link->info().replication;
  const bool follows = source.port == 0 || (r.role == engine::redis::Role::kReplica && r.link_up);
  if (!follows || r.replid != archive_ || !r.backlog_active || static_cast<uint64_t>(r.offset) < wanted)
    return absl::UnavailableError(absl::StrCat("the server at ", source.host, " is behind the primary"));
  const uint64_t from = begun_ && wanted >= BacklogStart(r) ? wanted : std::max(wanted, SafeStart(r));
  return Candidate{source, std::move(link), from};
}

// Takes the server that leaves the smallest hole. An open link gives way only to one that leaves none.
absl::Status Recorder::Connect(const PrimaryState& primary, const Options& options) {
  const uint64_t wanted = begun_ ? piece_.to : SafeStart(primary.replication);
  std::vector<Source> sources = options.replicas;
  if (options.own) sources.push_back(*options.own);
  if (link_ != nullptr) std::erase(sources, source_);
  std::stable_partition(sources.begin(), sources.end(), [this](const Source& s) { return s != failed_; });
  absl::StatusOr<Candidate> best = absl::UnavailableError(
      "no replica is there to record from, and the primary would count the recorder for redis.min_replicas");
  for (const Source& source : sources) {
    absl::StatusOr<Candidate> next = Ask(source, wanted);
    if (!best.ok() || (next.ok() && next->from < best->from)) best = std::move(next);
    if (best.ok() && best->from == wanted) break;
  }
  chosen_at_ = BootClock().Now();
  if (link_ != nullptr && (!best.ok() || best->from != wanted)) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(best.status());
  source_ = best->source;
  MAINSTAY_RETURN_IF_ERROR(best->link->Continue(archive_, best->from, chosen_at_ + kConnectTimeout));
  if (std::exchange(begun_, true) && best->from != wanted) {
    Log(LogLevel::kError, "backup",
        "no server has the next part of the stream any more: the archive gets a gap",
        {{"bytes", best->from - wanted}, {"since", FormatUtcMillis(piece_.complete_ms)}});
    if (open_) MAINSTAY_RETURN_IF_ERROR(Seal(options));
  }
  if (!open_) piece_.from = piece_.to = best->from;
  link_ = std::move(best->link);
  heard_at_ = chosen_at_;
  stalled_ = false;
  return absl::OkStatus();
}

// The backlog may still have the bytes of a piece that could not be written.
absl::Status Recorder::DropPieceUnless(absl::Status written) {
  if (written.ok()) return written;
  open_ = false;
  piece_ = {.from = piece_.from, .to = piece_.from, .complete_ms = sealed_ms_};
  link_.reset();
  return written;
}

absl::Status Recorder::OpenPiece(const Options& options) {
  if (open_) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(spool_->CheckRoom(options.spool_cap, reserve_));
  MAINSTAY_RETURN_IF_ERROR(spool_->Begin(options.recipients));
  piece_.encrypted = !options.recipients.empty();
  open_ = true;
  return absl::OkStatus();
}

absl::Status Recorder::Seal(const Options& options) {
  if (!begun_ || (piece_.from == piece_.to && piece_.complete_ms == sealed_ms_)) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(OpenPiece(options));
  MAINSTAY_RETURN_IF_ERROR(DropPieceUnless(spool_->Finish(archive_, piece_)));
  open_ = false;
  piece_.from = piece_.to;
  sealed_ms_ = piece_.complete_ms;
  if (sealed_ms_ != 0) sealed_at_ = BootClock().Now();
  on_piece_();
  return absl::OkStatus();
}

// A source that stalls may only be busy with a large value, which no backlog holds. So the link stays a while.
absl::Status Recorder::Receive(const Options& options) {
  const MonoTime until = BootClock().Now() + std::chrono::milliseconds(kMarkIntervalMs);
  bool drained = false;
  do {
    if (piece_.to - piece_.from >= piece_bytes_) MAINSTAY_RETURN_IF_ERROR(Seal(options));
    const uint64_t room = piece_bytes_ - (piece_.to - piece_.from);
    const absl::StatusOr<absl::string_view> bytes = link_->Read(room, until);
    drained = absl::IsDeadlineExceeded(bytes.status());
    if (!drained) {
      MAINSTAY_RETURN_IF_ERROR(bytes.status());
      MAINSTAY_RETURN_IF_ERROR(OpenPiece(options));
      MAINSTAY_RETURN_IF_ERROR(DropPieceUnless(spool_->Append(*bytes)));
      piece_.to += bytes->size();
      heard_at_ = until;
      // A read that fills the piece may be small although the server has much more.
      if (bytes->size() < std::min<uint64_t>(kSmallRead, room)) std::this_thread::sleep_for(kBatch);
    }
    for (; !awaited_.empty() && awaited_.front().marked <= piece_.to; awaited_.pop_front())
      piece_.complete_ms = awaited_.front().complete_ms;
  } while (BootClock().Now() < until);
  stalled_ = drained && !awaited_.empty() && until >= awaited_.front().since + kStalled;
  if (!stalled_ || until < std::max(heard_at_, awaited_.front().since) + kSilent) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat("the server at ", source_.host, " is behind the primary"));
}

absl::Status Recorder::Record(const PrimaryState& primary, const Options& options) {
  const MonoTime now = BootClock().Now();
  const bool on_primary = source_.port == 0;
  if (on_primary && !options.own) link_.reset();
  if (link_ == nullptr && !open_) MAINSTAY_RETURN_IF_ERROR(spool_->CheckRoom(options.spool_cap, reserve_));
  const bool gained_tls =
      source_.tls_port == 0 &&
      std::any_of(options.replicas.begin(), options.replicas.end(), [this](const Source& s) {
        return s.host == source_.host && s.port == source_.port && s.tls_port != 0;
      });
  if (link_ == nullptr || ((on_primary || stalled_ || gained_tls) && now >= chosen_at_ + kChooseInterval))
    MAINSTAY_RETURN_IF_ERROR(Connect(primary, options));
  if (now >= acknowledged_at_ + std::chrono::seconds(1)) {
    acknowledged_at_ = now;
    MAINSTAY_RETURN_IF_ERROR(link_->Acknowledge(BootClock().Now() + kConnectTimeout));
  }
  return Receive(options);
}

absl::Status Recorder::Step(const PrimaryState& primary, const Options& options) {
  // What is not stored yet must still be in the backlog when another agent takes over.
  piece_bytes_ = std::clamp<uint64_t>(
      std::min(static_cast<uint64_t>(primary.replication.backlog_size), options.spool_cap) / 4, 256 << 10,
      kMaxPieceBytes);
  reserve_ = primary.used_memory;
  if (awaited_.size() == kMaxAwaited) awaited_.pop_back();
  if (primary.complete_ms != 0) awaited_.push_back({primary.marked, primary.complete_ms, BootClock().Now()});
  absl::Status status = Record(primary, options);
  if (!status.ok()) {
    link_.reset();
    if (source_.port != 0) failed_ = source_;
  }
  if (piece_.complete_ms != 0 && BootClock().Now() >= sealed_at_ + options.piece_interval)
    status.Update(Seal(options));
  return status;
}

absl::Status Recorder::Finish(const Options& options) {
  // The link may have ended with the term. The next primary's agent records the rest.
  if (link_ != nullptr) Receive(options).IgnoreError();
  link_.reset();
  return Seal(options);
}

}  // namespace mainstay::backup::redis
