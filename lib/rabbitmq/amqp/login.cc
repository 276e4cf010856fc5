#include "lib/rabbitmq/amqp/login.h"

#include "absl/strings/str_cat.h"
#include "lib/base/mounted_file.h"
#include "lib/base/plain_text.h"
#include "lib/base/result.h"

namespace mainstay::amqp {
namespace {

constexpr size_t kLongest = 4096;

absl::StatusOr<std::string> FirstLine(const std::string& path, const std::string& bytes) {
  // The library takes C strings, so neither may contain a zero byte.
  const absl::StatusOr<std::string> plain = PlainText(bytes);
  std::string text = plain.ok() ? plain->substr(0, plain->find('\n')) : "";
  if (text.empty())
    return absl::InvalidArgumentError(
        absl::StrCat(path, ": the first line is empty or not text; put the value there"));
  return text;
}

}  // namespace

absl::StatusOr<Login> ReadLogin(const std::string& user_file, const std::string& password_file) {
  MAINSTAY_ASSIGN_OR_RETURN(std::string user, ReadMountedFile(user_file, kLongest));
  MAINSTAY_ASSIGN_OR_RETURN(user, FirstLine(user_file, user));
  MAINSTAY_ASSIGN_OR_RETURN(std::string password, ReadPasswordFile(password_file, kLongest));
  MAINSTAY_ASSIGN_OR_RETURN(password, FirstLine(password_file, password));
  return Login{.user = std::move(user), .password = std::move(password)};
}

}  // namespace mainstay::amqp
