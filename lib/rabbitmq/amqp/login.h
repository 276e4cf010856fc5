// Reads the AMQP user name and password from their files at each login, so credentials can be rotated while
// the agent runs. They are not cached.
//
// Errors: as ReadMountedFile and ReadPasswordFile (mode 0600); InvalidArgument for an empty or unusable line.
#ifndef MAINSTAY_LIB_RABBITMQ_AMQP_LOGIN_H_
#define MAINSTAY_LIB_RABBITMQ_AMQP_LOGIN_H_

#include <functional>
#include <string>

#include "absl/status/statusor.h"

namespace mainstay::amqp {

struct Login {
  std::string user;
  std::string password;
};
// Called at each login; never null.
using LoginSource = std::function<absl::StatusOr<Login>()>;

// The first line of each file.
absl::StatusOr<Login> ReadLogin(const std::string& user_file, const std::string& password_file);

}  // namespace mainstay::amqp

#endif  // MAINSTAY_LIB_RABBITMQ_AMQP_LOGIN_H_
