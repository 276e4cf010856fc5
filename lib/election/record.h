// The record: the one object per cluster that holds the lock and the cluster's state, so that every decision
// is one compare-and-swap (docs/ARCHITECTURE.md).
// Written only by its holder, or by a candidate that becomes it.
//
// A record is encoded into three strings (Document) that every store keeps together under one version:
//   leader   client-go's LeaderElectionRecord as JSON with whole seconds
//            (annotation control-plane.alpha.kubernetes.io/leader)
//   renewal  a counter, so that two renewals inside one second differ (annotation mainstay.io/renewal)
//   state    everything else as JSON (data.state), with a checksum over it and the holder that reveals
//            manual edits
#ifndef MAINSTAY_LIB_ELECTION_RECORD_H_
#define MAINSTAY_LIB_ELECTION_RECORD_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/time.h"

namespace mainstay::election {

// Fencing token: rises with each acquisition of the lock, never falls, also after the object was deleted.
// 0 is "none".
using Epoch = int64_t;
// A member's stable name (its pod's name): [a-z0-9-]{1,40}.
using Name = std::string;
bool IsValidName(std::string_view name);

// How many copies an acknowledged write has.
// The mode in the record is the one in force, not the one requested.
enum class Durability : uint8_t {
  kAsync,    // the primary acknowledges alone; a failover may lose the last moments
  kGuarded,  // standbys acknowledge; when none is left, writes go on after the record says so
  kStrict,   // standbys acknowledge; when none is left, writes wait
};

// A position in the replicated log. Positions are comparable only inside one lineage.
struct Position {
  // Epoch of the holder that this member last followed (was seen streaming from) or was. Rule S6.
  Epoch lineage = 0;
  // Engine's own offset: PostgreSQL flushed LSN, Redis replication offset.
  uint64_t offset = 0;
  // Engine's own branch number, for display: PostgreSQL timeline. Never compared.
  uint32_t timeline = 0;
  friend bool operator==(const Position&, const Position&) = default;
};

// A member as the record knows it. Only members named in the record may take over.
struct Member {
  Name name;
  std::string incarnation;   // identity of the agent process that last reported: "<pod>_<uid>_<nonce>"
  std::string data_nonce;    // identity of the data directory; part of the standby's name in the database
  std::string peer_address;  // gRPC address of its agent, host:port or unix:path
  std::string db_address;    // where its database can be reached by the other databases, host:port
  int32_t priority = 100;    // higher is preferred when positions are equal
  bool no_failover = false;  // never a candidate, never a voter
  uint16_t db_tls_port = 0;  // the others reach its database by TLS on this port; 0: it reports none
  friend bool operator==(const Member&, const Member&) = default;
};

// A request of an administrator that more than one member must know of.
struct Pending {
  std::string id;  // idempotency id of the request
  Name target;     // the next primary; empty: the best candidate
  friend bool operator==(const Pending&, const Pending&) = default;
};

// The last `mainstay durability` request. It applies under every primary until the configuration changes;
// `configured` is the configured value at the time of the request.
struct DurabilityRequest {
  Durability durability = Durability::kGuarded;
  Durability configured = Durability::kGuarded;
  friend bool operator==(const DurabilityRequest&, const DurabilityRequest&) = default;
};

// What the holder records when it releases the lock.
struct Release {
  bool released = false;
  // The database stopped cleanly and `final` is the end of its log:
  // a member at that position has every write.
  bool complete = false;
  Position final;
  Name from;  // who released
  friend bool operator==(const Release&, const Release&) = default;
};

// Where a term's log begins. It is recorded until every voter has caught up and knows that it streams in this
// term; until then a voter may have acknowledged writes under its former lineage, or may lack some (rule S8).
struct TermStart {
  uint64_t offset = 0;    // of the holder's log when it took the lock; no voter had more
  Epoch former_base = 0;  // a member of this lineage or a later one that has `offset` has every earlier write
  // Any `freeze` voters include one with every earlier write (S3). Otherwise the voters are encoded where older
  // agents, which do not know `offset`, cannot see them.
  bool covered = false;
  friend bool operator==(const TermStart&, const TermStart&) = default;
};

// One change of primary, newest last; bounded by kMaxHistory.
struct HistoryEntry {
  Epoch epoch = 0;
  Name holder;
  std::string reason;   // row id of the decision
  int64_t unix_ms = 0;  // wall clock, for display
  // Of the holder's log when it took the lock without voters (rule S9); 0: not recorded. Older agents drop it.
  uint64_t offset = 0;
  friend bool operator==(const HistoryEntry&, const HistoryEntry&) = default;
};

// As HistoryEntry::reason: a takeover, and one with less than was known to exist, which only `async` allows.
inline constexpr char kTakeRow[] = "candidate.take";
inline constexpr char kTakeBehindRow[] = "candidate.take-behind";

// A standby leader's request for the other site's token (rule X4).
struct Claim {
  int64_t turn = 0;   // of that token; 0: no request
  std::string nonce;  // of the incarnation that asks
  friend bool operator==(const Claim&, const Claim&) = default;
};

// The cluster's part beside an outside source, which may be another Mainstay cluster (rules X1-X3). Only this
// says which of the two accepts writes; the configuration merely names the other.
struct Site {
  std::string id;          // drawn when the cluster first follows, and when it meets a copy of itself
  Epoch since = 0;         // the term that recorded this
  bool following = false;  // nobody here accepts writes: the holder streams from the source
  int64_t turn = 0;        // counts the handovers between two sites
  // The token of a demotion: the site that may open under this turn once it has the log up to `end`.
  std::string successor;
  uint64_t end = 0;         // of the log at the demotion or promotion: nobody with less takes over
  bool confirmed = false;   // every member has stored the demotion, so the token may be shown
  bool superseded = false;  // it stopped without a handover, and may have writes that the source lacks
  // Claim::nonce of the one incarnation that may use the token; "": it is not granted yet. Absent: one of the
  // two sites ran an agent without claims, so `successor` alone decides.
  std::optional<std::string> grantee;
  // Only shown to the other site, never stored. Absent: the agent does not know claims.
  std::optional<Claim> claim;

  friend bool operator==(const Site&, const Site&) = default;
};
inline constexpr int64_t kMaxTurn = int64_t{1} << 60;

// The last major upgrade of the database (rules U1-U3). It gives the data another system identifier.
struct Upgrade {
  enum class Step : uint8_t {
    kNone,
    kBegun,  // under way, or it failed: the former major version still serves
    kDone,
    kUndoing,  // the lock was released for `held`
    kUndone,
  };
  Step step = Step::kNone;
  int32_t from = 0, to = 0;  // major versions
  std::string former_id;     // the cluster_id that the upgrade, or its undoing, replaced
  Epoch since = 0;           // the term that began with that
  uint64_t end = 0;          // of the former major version's log
  Name held;                 // stays stopped with the former data, as the way back

  friend bool operator==(const Upgrade&, const Upgrade&) = default;
};

inline constexpr size_t kMaxHistory = 32;
inline constexpr size_t kMaxMembers = 16;
inline constexpr size_t kMaxFailedOpenings = 16;

struct Record {
  std::string cluster;     // the cluster's name
  std::string cluster_id;  // the database's system identifier; empty until the first primary is open
  std::string holder;      // identity "<name>_<uid>_<nonce>"; empty when released
  Name holder_name;        // member name of the holder; of the last holder when released
  Epoch epoch = 0;
  // The first epoch of this holder's unbroken log. Members with base <= lineage <= epoch are on that log.
  Epoch base = 0;
  // Counts renewals: rises with every write of the record.
  int64_t renewal = 0;
  // Counts changes of content (everything but renewal and times) within an epoch;
  // with epoch it orders records.
  int64_t change = 0;
  Duration lease{};  // L: how long candidates wait
  Durability durability = Durability::kGuarded;
  // The sync set:
  // an acknowledged write of this epoch is on at least |voters| - freeze + 1 of the voters (rules S1-S4).
  std::vector<Name> voters;     // sorted
  int32_t freeze = 0;           // q: how many voters a takeover must freeze
  std::vector<Member> members;  // sorted by name
  bool paused = false;
  std::optional<Pending> pending;
  Release release;
  // Members whose database failed to open, or exited moments later, since a primary last survived a full
  // lease. Oldest first, one entry per failure.
  std::vector<Name> failed_openings;
  // Absent: the configured durability applies. An older version drops this field and the one above when it
  // writes the record.
  std::optional<DurabilityRequest> durability_asked;
  std::vector<HistoryEntry> history;
  Site site;
  Upgrade upgrade;
  std::optional<TermStart> start;  // only with voters

  friend bool operator==(const Record&, const Record&) = default;
  const Member* FindMember(const Name& name) const;
  bool HasVoter(const Name& name) const;
};

// What a store keeps (see the top of this file). Kubernetes tools read `leader` and `renewal`.
struct Document {
  std::string leader;
  std::string renewal;
  std::string state;
  friend bool operator==(const Document&, const Document&) = default;
};

inline constexpr size_t kMaxDocumentBytes = 256 * 1024;

// Encodes with `unix_ms` as renewTime and `acquire_unix_ms` as acquireTime.
// A released record gets `unix_ms` for both.
Document Encode(const Record& record, int64_t unix_ms, int64_t acquire_unix_ms);

// The part of a document that renewals do not change, so that the holder encodes it only once.
struct StateText {
  std::string json;  // without the check
  uint64_t sum = 0;
};
StateText EncodeState(const Record& record);
// `state` must come from `record`, or from a record that differs only in `renewal`.
Document Encode(const Record& record, const StateText& state, int64_t unix_ms, int64_t acquire_unix_ms);

struct DecodeResult {
  std::optional<Record> record;  // absent: unreadable
  int64_t acquire_unix_ms = 0;
  // why it is unreadable, or what was edited by hand ("" = sound): names the field, the value, the remedy
  std::string problem;
};
using Decoded [[deprecated("DecodeResult")]] = DecodeResult;
// A damaged record, or one with a wrong checksum, yields `problem` and no `record`.
DecodeResult Decode(const Document& document);

const char* ToString(Upgrade::Step step);
const char* ToString(Durability d);
std::optional<Durability> ParseDurability(const std::string& text);

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_RECORD_H_
