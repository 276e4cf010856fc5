// Backup encryption: encrypts and decrypts streams in the age format (age-encryption.org/v1; X25519 and
// ChaCha20-Poly1305). Compatible with the `age` program in both directions.
//
//   Encryptor out(recipients, sink);
//   MAINSTAY_RETURN_IF_ERROR(out.Write(piece));  // as often as needed
//   MAINSTAY_RETURN_IF_ERROR(out.Finish());
//
// Each stream has its own key, encrypted for each recipient. A Decryptor's sink receives only complete,
// authenticated chunks of 64 KiB; truncation is detected only by Finish.
//
// Errors: those of the sink; DataLoss (damaged or truncated); FailedPrecondition (no private key matches).
#ifndef MAINSTAY_LIB_AGE_AGE_H_
#define MAINSTAY_LIB_AGE_AGE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/age/age_keys.h"

struct evp_md_ctx_st;

namespace mainstay::backup {

using Sink = std::function<absl::Status(absl::string_view)>;

inline constexpr char kAgeSuffix[] = ".age";  // of objects that are encrypted
inline constexpr size_t kMaxAgeHeader = 64 * 1024;

// A salted digest of the plaintext, readable in the header. It lets a holder of the same plaintext recognize
// the object without a private key.
struct AgeMark {
  std::string salt;    // 16 bytes
  std::string digest;  // SHA-256 of salt and content
};

class Encryptor {
 public:
  Encryptor(std::vector<AgeRecipient> recipients, Sink sink, std::optional<AgeMark> mark = std::nullopt);
  absl::Status Write(absl::string_view piece);
  absl::Status Finish();

 private:
  absl::Status Begin();
  absl::Status Seal(bool last);

  const std::vector<AgeRecipient> recipients_;
  const Sink sink_;
  const std::optional<AgeMark> mark_;
  std::string key_;  // of the payload; "": nothing is written yet
  std::string piece_;
  uint64_t count_ = 0;
};

class Decryptor {
 public:
  Decryptor(std::vector<AgeIdentity> identities, Sink sink);
  absl::Status Write(absl::string_view piece);
  absl::Status Finish();

 private:
  absl::Status Begin();
  absl::Status Open(absl::string_view sealed, bool last);

  const std::vector<AgeIdentity> identities_;
  const Sink sink_;
  std::string key_;     // of the payload; "": the header is not complete yet
  std::string buffer_;  // input not yet decrypted
  uint64_t count_ = 0;
};

// Incremental SHA-256.
class Sha256Stream {
 public:
  Sha256Stream();
  void Add(absl::string_view piece);
  std::string Finish();  // 32 bytes

 private:
  struct Free {
    void operator()(evp_md_ctx_st* context) const;
  };
  std::unique_ptr<evp_md_ctx_st, Free> context_;
};
std::string RandomBytes(size_t size);

struct AgeHeader {
  struct Stanza {
    std::vector<std::string> words;
    std::string body;
  };
  std::vector<Stanza> stanzas;
  std::string mac;
  size_t size = 0;     // bytes of the whole header
  size_t mac_end = 0;  // what the MAC covers
};
// nullopt: the header is incomplete. DataLoss: `text` is not an age header.
absl::StatusOr<std::optional<AgeHeader>> ParseAgeHeader(absl::string_view text);
std::optional<AgeMark> MarkOf(const AgeHeader& header);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_AGE_AGE_H_
