// What CLIENT LIST tells of each session, as far as it decides who is cut.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_TEXT_CLIENT_LIST_H_
#define MAINSTAY_LIB_ENGINE_REDIS_TEXT_CLIENT_LIST_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace mainstay::engine::redis {

struct ClientSession {
  int64_t id = 0;
  bool remote = false;  // over the network: no unix socket, no loopback
  std::string user;
  std::string command;  // the last one, in small letters: "set", "config|get"
};

// Lines without an id are passed over. Redis 6.2 to 8, Valkey.
std::vector<ClientSession> ParseClientList(absl::string_view text);

// Came over the network and is nobody of Mainstay's.
bool IsForeign(const ClientSession& session);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_TEXT_CLIENT_LIST_H_
