// The coordinator's web page (dashboard) and its JSON API (docs/COORDINATOR.md, "The page"): clusters,
// members, decisions and operator actions.
//
//   page::Page page({.port = api, .name = "c1", .authorize = page::MakeAuthorizer(nullptr)});
//   http::Server::Start(loop, options, [&](const auto& r, auto reply) { page.Answer(r, reply); });
//
// Options::authorize checks each API request against the rights of the matching gRPC method. Changes also
// need a header that no page of another site can send. Everything that a browser loads is compiled in.
//
// Thread rules: Answer on the server's loop; replies come from any thread.
// The coordinator's API must outlive the server.
#ifndef MAINSTAY_AGENT_PAGE_PAGE_H_
#define MAINSTAY_AGENT_PAGE_PAGE_H_

#include <string>

#include "agent/page/access.h"
#include "lib/coordinator/coordinator_interface.h"
#include "lib/http/server.h"

namespace mainstay::page {

class Page {
 public:
  struct Options {
    rpc::CoordinatorInterface* api = nullptr;
    std::string name;     // of this replica
    std::string version;  // of this release
    Authorizer authorize;
  };
  explicit Page(Options options) : options_(std::move(options)) {}

  void Answer(const http::Request& request, http::Reply reply) const;

 private:
  void Read(const http::Request& request, const std::string& what, http::Reply reply) const;
  void AnswerRead(const http::Request& request, const std::string& what, http::Reply reply) const;
  void Change(const http::Request& request, http::Reply reply) const;
  void Cancel(const http::Request& request, http::Reply reply) const;
  void Events(const http::Request& request, const http::Reply& reply) const;
  void Me(const http::Request& request, http::Reply reply) const;

  const Options options_;
};

}  // namespace mainstay::page

#endif  // MAINSTAY_AGENT_PAGE_PAGE_H_
