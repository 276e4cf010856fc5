// Parses the URLs of servers and storages: "https://minio.db:9000/base?region=eu".
//
// Strict, since they come from configuration: no user or password in them (a log would show it), no fragment,
// no blanks. Errors: InvalidArgument, with the text and what is wrong with it.
#ifndef MAINSTAY_LIB_NET_URL_H_
#define MAINSTAY_LIB_NET_URL_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace mainstay::net {

struct Url {
  std::string scheme;                        // lower case
  std::string host;                          // name or address, without brackets; "" in file:///path
  uint16_t port = 0;                         // 0: not given
  std::string path;                          // decoded; "" or begins with "/"
  std::map<std::string, std::string> query;  // decoded

  // "minio.db:9000", "[::1]:9000", "minio.db": as a Host header has it.
  std::string Authority() const;
};

absl::StatusOr<Url> ParseUrl(absl::string_view text);

}  // namespace mainstay::net

#endif  // MAINSTAY_LIB_NET_URL_H_
