// Takes the connections of a TCP port and gives them away, no more than so many at a time. For gRPC: by
// itself it (1.51) takes every one, and each costs some 20 KB before it has shown a certificate, so that a
// flood from any pod ended in the agent's memory limit.
//
//   auto acceptor = Acceptor::Listen("0.0.0.0:7400", {});
//   (*acceptor)->Start([](int listener, int fd) { ... });   // `fd` is the callee's now
//
// One address has at most its share of them: whoever floods the port keeps himself out, not the members. A
// connection counts as long as its descriptor is the socket that was given away (nobody tells when gRPC
// closes one). Refused ones are closed at once; what stands in the log is limited.
//
// What an address may send is bounded, too: a member sends a kilobyte a second. gRPC 1.51 keeps some
// kilobytes for each stream that is opened and reset (CVE-2023-44487): whoever had a certificate could make
// the agent grow by 100 MB a second. Who sends more than his allowance loses his connections, and gets new
// ones when it has recovered.
//
// Thread rules: Listen, Start and the destructor from one thread; `give` runs on the
// acceptor's own thread, which sleeps while nobody connects and looks six times a minute at those who are
// connected. Errors of Listen: kUnavailable (the port is taken, no such address), each with its remedy.
#ifndef MAINSTAY_LIB_RPC_ACCEPTOR_H_
#define MAINSTAY_LIB_RPC_ACCEPTOR_H_

#include <sys/types.h>

#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/bucket.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/time.h"

namespace mainstay::rpc {

class Acceptor {
 public:
  struct Options {
    size_t most = 512;                   // connections at a time
    size_t most_from_one = 128;          // of them by one address
    int64_t burst_bytes = 1 << 20;       // by one address at once,
    int64_t bytes_a_second = 256 << 10;  // and all the time
    // What was sent and not acknowledged for so long ends the connection (TCP_USER_TIMEOUT).
    Duration silence = std::chrono::seconds(3);
  };
  using Give = std::function<void(int listener, int fd)>;

  // "host:port" as CheckListenAddress takes it; port 0: any. 0.0.0.0 and [::] are both families.
  static absl::StatusOr<std::unique_ptr<Acceptor>> Listen(const std::string& address, Options options);
  ~Acceptor();  // takes no more; what was given away lives on

  int port() const { return port_; }
  void Start(Give give);
  // To be called when much is going on: what was sent is looked at then, not in some seconds. Any thread,
  // cheap; does nothing once this is gone.
  std::function<void()> Bell() const;
  uint64_t refused() const { return refused_; }

 private:
  using Source = std::array<unsigned char, 16>;
  struct AcceptedSocket {
    int fd = -1;
    ino_t inode = 0;
    Source from{};
    int64_t received = 0;  // at the last look
  };
  Acceptor(const std::string& address, Options options) : address_(address), options_(options) {}

  absl::Status Bind();
  absl::Status BindOne(int family, const void* address, unsigned size);
  void Run();
  // False: nothing more can be taken for now.
  bool Take(int listener);
  bool HasRoom(const Source& from, MonoTime now);
  void Forget();
  // What each address may still send; who may not any more loses his connections. True: somebody sends a lot.
  bool Weigh(MonoTime now);
  void Cut(const Source& from);
  static void Rest(Duration d);

  const std::string address_;
  const Options options_;
  int port_ = 0;
  std::vector<UniqueFd> listeners_;
  std::shared_ptr<const UniqueFd> wake_;  // an eventfd
  std::atomic<bool> ending_ = false;
  Give give_;
  std::thread thread_;
  std::vector<AcceptedSocket> given_;    // thread only
  MonoTime looked_;                      // when those that are gone were last forgotten
  std::map<Source, Bucket> allowances_;  // thread only; bytes; nothing: all of it
  std::atomic<uint64_t> refused_ = 0;
  LogLimiter limiter_{std::chrono::seconds(10)};
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_ACCEPTOR_H_
