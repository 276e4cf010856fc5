// The database beside this agent, asked over its unix socket as its superuser.
//
// Keeps one session open. Thread rules: one thread; Cancel from any: what runs and what comes later returns
// Cancelled.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_POSTGRES_PRIMARY_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_POSTGRES_PRIMARY_H_

#include <string>
#include <vector>

#include "lib/backup/primary.h"
#include "lib/engine/parts/canceller.h"
#include "lib/engine/postgres/connection.h"

namespace mainstay::backup {

// Where the server's socket is, and who we are.
struct ServerLogin {
  std::string host;  // the socket's directory, or a name or address
  uint16_t port = 5432;
  std::string user;
  std::string password_file;
};
// `replication`: for commands such as BASE_BACKUP instead of SQL.
engine::postgres::ConnectOptions ConnectTo(const ServerLogin& login, bool replication);

class PostgresPrimary : public Primary {
 public:
  explicit PostgresPrimary(ServerLogin login) : login_(std::move(login)), session_(&canceller_) {}
  // Over a session of the caller, who also cancels it.
  explicit PostgresPrimary(engine::postgres::Connection* borrowed)
      : session_(&canceller_), borrowed_(borrowed) {}

  absl::StatusOr<PrimaryFacts> Probe(MonoTime deadline) override;
  absl::StatusOr<Slot> CreateSlot(const std::string& name, MonoTime deadline) override;
  absl::Status DropSlot(const std::string& name, MonoTime deadline) override;
  absl::Status AdvanceSlot(const std::string& name, uint64_t to, MonoTime deadline) override;
  absl::StatusOr<std::string> ReadSlot(const std::string& name, MonoTime deadline) override;
  absl::StatusOr<std::vector<std::string>> ListUnarchivedWal(MonoTime deadline) override;
  absl::StatusOr<std::string> ReadWal(const std::string& file, uint64_t from, uint64_t bytes,
                                      MonoTime deadline) override;
  void Cancel() { canceller_.Cancel(); }

  absl::StatusOr<bool> InRecovery(MonoTime deadline);
  // In the database postgres; names are to be qualified, as everywhere.
  absl::StatusOr<engine::postgres::Rows> Sql(const char* sql, const std::vector<std::string>& parameters,
                                             MonoTime deadline);
  // Also on a standby, which has copies of the primary's.
  absl::StatusOr<std::vector<Slot>> Slots(MonoTime deadline);

 private:
  const ServerLogin login_;
  engine::Canceller canceller_;
  engine::postgres::Connection session_;
  engine::postgres::Connection* const borrowed_ = nullptr;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_POSTGRES_PRIMARY_H_
