// One authenticated connection to an Erlang node, as a hidden node of our own: libei's handshake over a net::Stream.
//
// A hidden node is not announced to the node's peers and counts as no member. Unlike libei's own connections,
// this one has a deadline for the whole handshake, does no name lookup, checks which node answered and
// explains a refusal.
//
// Errors: kUnavailable (refused, or closed during the handshake), kDeadlineExceeded, kUnauthenticated (wrong cookie),
// kPermissionDenied (the node refuses us), kAlreadyExists (a node with our name is already connected),
// kFailedPrecondition (a different node answered), kInvalidArgument (invalid node name).
#ifndef MAINSTAY_LIB_RABBITMQ_ERLANG_LINK_H_
#define MAINSTAY_LIB_RABBITMQ_ERLANG_LINK_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/net/stream.h"
#include "lib/rabbitmq/erlang/text/term.h"

namespace mainstay::erlang {

struct LinkNames {
  std::string node;  // who must answer: "rabbit@host"
  std::string self;  // "mainstay-5f3a@host": no other connection to that node may have the same
};

class Link {
 public:
  static absl::StatusOr<std::unique_ptr<Link>> Open(const std::string& host, uint16_t port,
                                                    const LinkNames& names, const std::string& cookie,
                                                    MonoTime deadline,
                                                    const std::shared_ptr<SSL_CTX>& tls = nullptr);
  ~Link();
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  net::Stream& stream();
  absl::Status Write(absl::string_view bytes, MonoTime deadline);
  // A new pid for each call, so that a late answer to an earlier call can be recognized.
  Term NewPid();

 private:
  struct Impl;
  explicit Link(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace mainstay::erlang

#endif  // MAINSTAY_LIB_RABBITMQ_ERLANG_LINK_H_
