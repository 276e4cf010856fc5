// Leader election through a Kubernetes ConfigMap or Lease, for any program. Link mainstay::elector; the manual
// is docs/LIBRARY.md.
//
//   mainstay::KubeElector elector({.lock = "reports", .stop_on_signals = true});
//   const absl::Status status = elector.Run([](const mainstay::Term& term) {
//     while (term.MayAct()) Work(term.epoch());
//   });
//   if (!status.ok()) std::cerr << status << "\n";
//
// MayAct() is true in at most one process at any moment. But nothing here can stop your code: ask before each
// act, and let none last longer than Options::act. A process that is frozen in the middle of an act finishes it
// late. If that would do harm, send epoch() with each write, and let the receiver refuse lower ones.
//
// For other stores than Kubernetes, or for callbacks instead of Run, see lib/lease/elector.h.
#ifndef MAINSTAY_INCLUDE_MAINSTAY_ELECTOR_H_
#define MAINSTAY_INCLUDE_MAINSTAY_ELECTOR_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

// Debian 12's Abseil includes <ciso646>, which newer libstdc++ answers with a #warning. That must not stop a build with -Werror.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wcpp"
#include "absl/base/config.h"
#pragma GCC diagnostic pop
#include "absl/status/status.h"

namespace mainstay {

enum class LockKind : uint8_t {
  kConfigMap,
  kLease,  // with a ConfigMap of the same name, which holds the history
};

// One unbroken time as the leader. Any thread may use a copy, also after the elector is gone.
class Term {
 public:
  // False for ever once the lock was lost or not renewed in time, or the elector was asked to stop.
  bool MayAct() const;
  // Sleeps, but not beyond the end of the term. Returns MayAct().
  bool Sleep(std::chrono::nanoseconds duration) const;
  // The fencing token: it is higher with each new holder of the lock.
  int64_t epoch() const;

 private:
  friend class KubeElector;
  struct State;
  explicit Term(std::shared_ptr<State> state);
  std::shared_ptr<State> state_;
};

class KubeElector {
 public:
  struct Options {
    // The name of the ConfigMap or Lease. All who compete have the same lock, kind and namespace.
    std::string lock = {};
    LockKind kind = LockKind::kConfigMap;
    // The namespace. Default: that of the pod, or of the kubeconfig's context.
    std::string ns = {};
    // This process as others see it. Default: the host's name, which in a pod is the pod's. Two processes may
    // have the same name: each Run adds a random part to it in the lock.
    std::string name = {};
    // Default: $KUBECONFIG, and without that the pod's service account.
    std::string kubeconfig = {};
    // How long the others wait for a leader that has died: 1 s to 1 h.
    std::chrono::nanoseconds lease = std::chrono::seconds(10);
    // The longest that an act may last after MayAct(): at most half of the lease.
    std::chrono::nanoseconds act = std::chrono::seconds(2);
    // Epochs begin above this. They start anew if the lock is deleted while nobody runs; to prevent that, give
    // the highest epoch that your data have seen.
    int64_t min_epoch = 0;
    // While Run runs, SIGTERM and SIGINT call Stop() instead of the program's handlers.
    bool stop_on_signals = false;

    // These are called one at a time, mostly on the thread that renews the lock: return soon, and do not throw.
    // Another process or this one holds the lock now; "" if nobody does.
    std::function<void(const std::string& leader)> on_leader = {};
    // Why the lock cannot be used just now, and "" when it can again. Without it, problems go to stderr.
    std::function<void(const std::string& problem)> on_problem = {};
  };

  struct Status {
    bool leading = false;  // this process may act
    std::string leader;    // this process during its term, else as last given to on_leader
    std::string problem;   // as last given to on_problem
  };

  // Does nothing yet: Run checks the options.
  explicit KubeElector(Options options);
  // Run must have returned.
  ~KubeElector();
  KubeElector(const KubeElector&) = delete;
  KubeElector& operator=(const KubeElector&) = delete;

  // Waits for the lock and calls `work` on this thread, again for each new term. It returns after Stop(), or when
  // `work` returns although its term goes on. The lock is released after `work` has returned or thrown, never
  // before. Call it once.
  //
  // It does not return because the API server is away, or refuses a later request: it tries again. Errors:
  //   InvalidArgument, FailedPrecondition, NotFound   an option, the kubeconfig, the pod or the lock's kind is wrong
  //   Unauthenticated    at the start, the API server did not accept the credentials, or was not trusted
  //   PermissionDenied   at the start, rights are missing; the message has the rules to add
  //   Unavailable        the work has ended, but the lock could not be released: the next leader waits a lease
  //   Internal           the election found a bug in itself, and has ended the term
  absl::Status Run(const std::function<void(const Term&)>& work);

  // Ends the term and lets Run return, without waiting for it. For any thread, and for signal handlers.
  void Stop();
  // For any thread.
  Status status() const;

 private:
  class Impl;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace mainstay

#endif  // MAINSTAY_INCLUDE_MAINSTAY_ELECTOR_H_
