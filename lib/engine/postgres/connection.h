// A non-blocking libpq connection with deadlines: it connects, sends and reads with poll(2). A server that is
// stopped (SIGSTOP), full or gone delays a call until its deadline and no longer. PQcancel is not used,
// because it blocks: after a timeout the caller calls Await again or closes the session, and the server's
// statement_timeout ends the query.
//
// Every session pins search_path to pg_catalog,pg_temp in its startup packet; statements take parameters,
// never text from a database; names are catalog-qualified.
//
// Errors: Cancelled, DeadlineExceeded (no answer in time), Unavailable (connection lost or refused). An SQL
// error has the code of its class and the text "<message> (SQLSTATE 57P03)"; see SqlState().
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_CONNECTION_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_CONNECTION_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/file.h"
#include "lib/base/time.h"
#include "lib/engine/common/canceller.h"

struct pg_conn;
struct pg_result;

namespace mainstay::engine::postgres {

// The five characters of an SQL error; "" when `status` is not one.
std::string SqlState(const absl::Status& status);
// A timeout, or a connection that nothing accepted. A refusal by the server is an answer.
bool GaveNoAnswer(const absl::Status& status);
inline constexpr char kLockTimeout[] = "55P03";
inline constexpr char kTooManyConnections[] = "53300";
inline constexpr char kCannotConnectNow[] = "57P03";  // starting, stopping, or not accepting connections yet

// The answer of one statement.
class Rows {
 public:
  Rows() = default;
  explicit Rows(pg_result* result);
  int size() const { return size_; }
  bool null(int row, int column) const;
  std::string text(int row, int column) const;  // "" when null or not there
  int64_t number(int row, int column) const;    // 0 when null or not a number
  uint64_t lsn(int row, int column) const;      // 0 when null or not a position
  bool truth(int row, int column) const { return text(row, column) == "t"; }
  absl::string_view view(int row, int column) const;  // as text, without a copy; good while this lives
  std::vector<std::string> names() const;             // of the columns

 private:
  std::shared_ptr<pg_result> result_;
  int size_ = 0;
};

using ConnectOptions = std::vector<std::pair<std::string, std::string>>;

class Connection {
 public:
  explicit Connection(const Canceller* canceller) : canceller_(canceller) {}
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Starts to connect; AwaitConnected completes the connection.
  absl::Status Begin(const ConnectOptions& options);
  // DeadlineExceeded: not connected yet, may be called again.
  absl::Status AwaitConnected(MonoTime deadline);
  absl::Status Connect(const ConnectOptions& options, MonoTime deadline);
  // Whether a login that has timed out should go on, not start again. A backend that waits for a locked catalog
  // does not notice that its client has left, so retries would use up max_connections.
  bool LoginWaits() const;
  // For a login that is retried with the same options: goes on with one that waits.
  absl::Status ConnectOrResume(const ConnectOptions& options, MonoTime deadline);

  // One statement; parameters as text. A DeadlineExceeded leaves it under way.
  absl::StatusOr<Rows> Query(const char* sql, const std::vector<std::string>& parameters, MonoTime deadline);
  absl::Status Send(const char* sql, const std::vector<std::string>& parameters);
  absl::StatusOr<Rows> Await(MonoTime deadline);

  // Prepares the statement on first use, which saves parsing and planning of frequent ones. Statements are
  // identified by the address of `name`, so pass a literal. If SendPrepared times out, only the preparation is
  // under way.
  absl::StatusOr<Rows> QueryPrepared(const char* name, const char* sql,
                                     const std::vector<std::string>& parameters, MonoTime deadline);
  absl::Status SendPrepared(const char* name, const char* sql, const std::vector<std::string>& parameters,
                            MonoTime deadline);

  // For a walsender: starts streaming with `command`, sends one message, and ends the stream. On success the
  // server has processed the message. After an error, close the connection.
  absl::Status SendInStream(const std::string& command, absl::string_view message, MonoTime deadline);

  // Several statements without parameters, as one transaction; Await returns the last result. After a COPY it
  // returns early, and the statement stays under way until ReadCopy returns false, or until EndCopy.
  absl::Status SendText(const std::string& sql);
  absl::StatusOr<bool> ReadCopy(std::string* out, MonoTime deadline);  // appends one row
  absl::Status WriteCopy(absl::string_view rows, MonoTime deadline);
  absl::StatusOr<Rows> EndCopy(MonoTime deadline);

  void Close();
  bool open() const { return connected_; }
  bool connecting() const { return conn_ != nullptr && !connected_; }
  bool busy() const { return busy_; }             // a statement is under way
  MonoTime busy_since() const { return since_; }  // also: when the connecting began
  // Connected with `replication`: uses a walsender, not a client connection. Parameters are sent as literals.
  bool walsender() const { return walsender_; }
  int backend_pid() const;
  int server_version() const;  // 150020
  pg_conn* raw() { return conn_; }

 private:
  absl::Status Wait(short events, MonoTime deadline);
  absl::Status Broken(absl::string_view doing);
  absl::Status Flush(MonoTime deadline);

  const Canceller* canceller_;
  pg_conn* conn_ = nullptr;
  bool connected_ = false;
  bool busy_ = false;
  // The result of the running statement so far. An error arrives before the rollback ends, and the deadline
  // may pass in between.
  absl::StatusOr<Rows> answer_ = Rows();
  bool walsender_ = false;
  int poll_state_ = 0;
  MonoTime since_;
  std::vector<const char*> prepared_;
  const char* preparing_ = nullptr;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_CONNECTION_H_
