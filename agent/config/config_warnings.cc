#include "agent/config/config_warnings.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "agent/config/address_list.h"
#include "agent/config/schema.h"

namespace mainstay::agent {
namespace {

constexpr uint64_t kMb = uint64_t{1} << 20;

// A parameter whose implicit unit (`real`) is not the one that users tend to assume (`meant`).
struct Unit {
  const char* name;
  uint64_t below;     // a number without a unit is suspicious if it is above 0 and below this
  uint64_t multiple;  // of `real`
  const char* real;
  const char* meant;
};
constexpr Unit kPostgresql[] = {
    {"shared_buffers", 2048, 8, "kB", "MB"},     {"work_mem", 256, 1, "kB", "MB"},
    {"statement_timeout", 100, 1, "ms", "s"},    {"transaction_timeout", 100, 1, "ms", "s"},
    {"idle_session_timeout", 100, 1, "ms", "s"}, {"idle_in_transaction_session_timeout", 100, 1, "ms", "s"}};
constexpr Unit kRedis[] = {{"maxmemory", kMb, 1, " bytes", "mb"}};
constexpr Unit kRabbitmq[] = {{"vm_memory_high_watermark.absolute", kMb, 1, " bytes", "MB"}};

template <size_t N>
void AddUnits(const std::string& section, const std::map<std::string, std::string>& parameters,
              const Unit (&units)[N], std::vector<std::string>* out) {
  for (const auto& [name, value] : parameters) {
    for (const Unit& unit : units) {
      uint64_t n = 0;
      if (!absl::EqualsIgnoreCase(name, unit.name) || !absl::SimpleAtoi(value, &n)) continue;
      if (n > 0 && n < unit.below)
        out->push_back(absl::StrCat(section, ".parameters.", name, " = ", value, " is ", n * unit.multiple,
                                    unit.real, "; did you mean ", n, unit.meant, "?"));
    }
  }
}

void AddPostgresql(const PostgresqlConfig& p, std::vector<std::string>* out) {
  const uint64_t cap = p.slot_wal_cap_bytes, rate = p.clone_rate_bytes;
  if (cap < kMb) {
    out->push_back(
        absl::StrCat("postgresql.slot_wal_cap = ", cap, " is ", cap == 0 ? "no" : "less than 1 MB of",
                     " WAL: a standby that falls behind must be cloned again; ",
                     cap == 0 ? "write a size such as 10GB."
                              : absl::StrCat("did you mean ", schema::FormatSize(cap << 20), "?")));
  }
  // The user probably meant MB, or kB as in pg_basebackup.
  if (rate > 0 && rate < kMb / 8) {
    out->push_back(absl::StrCat("postgresql.clone_rate = ", rate,
                                " is less than 128 kB per second; did you mean ",
                                schema::FormatSize(rate < 1024 ? rate << 20 : rate << 10), "?"));
  }
  for (const std::string& host : SplitAddresses(p.listen_addresses)) {
    if (const std::string problem = CheckListenHost(host, false); !problem.empty())
      out->push_back(absl::StrCat("postgresql.listen_addresses: ", host, " ", problem,
                                  ", so the server does not listen there; correct it."));
  }
  for (const auto& [name, value] : p.parameters) {
    if (absl::EqualsIgnoreCase(name, "restore_command"))
      out->push_back(
          "postgresql.parameters.restore_command has no effect: standbys get missing WAL from the "
          "primary; remove it.");
    if (!absl::EqualsIgnoreCase(name, "wal_keep_size")) continue;
    const bool plain = !value.empty() && absl::ascii_isdigit(static_cast<unsigned char>(value.back()));
    const auto kept = schema::ParseSize(plain ? value + "MB" : value);  // the server's own unit
    if (kept.value_or(0) > cap)
      out->push_back(absl::StrCat("postgresql.slot_wal_cap = ", schema::FormatSize(cap),
                                  " has no effect: the server keeps postgresql.parameters.", name, " = ",
                                  value, " in any case; lower that, or raise the cap."));
  }
  AddUnits("postgresql", p.parameters, kPostgresql, out);
}

// Earlier releases of docs/BACKUP.md showed it.
constexpr char kExampleRecipient[] = "age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj";

void AddBackupWarnings(const BackupConfig& backup, std::vector<std::string>* out) {
  for (const std::string& recipient : backup.recipients) {
    if (!absl::StrContains(absl::AsciiStrToLower(recipient), kExampleRecipient)) continue;
    out->push_back(absl::StrCat(
        "backup.recipients has ", kExampleRecipient,
        ", the example of age's specification. Its private key is public, so whoever can read the "
        "storage can decrypt the backups. Replace it with a key from `age-keygen` (docs/BACKUP.md)."));
  }
}

}  // namespace

std::vector<std::string> ConfigWarnings(const Config& config) {
  std::vector<std::string> out;
  if (config.engine == EngineKind::kPostgresql) AddPostgresql(config.postgresql, &out);
  AddBackupWarnings(config.backup, &out);
  if (config.engine == EngineKind::kRedis) AddUnits("redis", config.redis.parameters, kRedis, &out);
  if (config.engine == EngineKind::kRabbitmq) {
    if (const std::string& peer = config.settings.self.peer_address; absl::StartsWith(peer, "["))
      out.push_back(
          absl::StrCat("advertise.peer = ", peer,
                       " is an IPv6 address, and brokers find each other by IPv4 "
                       "(unless they run with -proto_dist inet6_tcp); give this member an IPv4 address."));
    AddUnits("rabbitmq", config.rabbitmq.parameters, kRabbitmq, &out);
  }
  return out;
}

}  // namespace mainstay::agent
