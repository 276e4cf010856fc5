#include "lib/age/age_keys.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <unistd.h>

#include <cstdint>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/base/file.h"
#include "lib/base/mounted_file.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"

namespace mainstay::backup {
namespace {

constexpr char kRecipientPrefix[] = "age";
constexpr char kIdentityPrefix[] = "age-secret-key-";
constexpr size_t kKeyBytes = 32;
constexpr size_t kMaxIdentities = 64 * 1024;
constexpr size_t kMaxBech32 = 200;
constexpr absl::string_view kBech32 = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";  // the digits 0 to 31

uint32_t Polymod(const std::vector<uint8_t>& values) {
  static constexpr uint32_t kGenerator[] = {0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3};
  uint32_t sum = 1;
  for (const uint8_t value : values) {
    const uint32_t top = sum >> 25;
    sum = (sum & 0x1ffffff) << 5 ^ value;
    for (int i = 0; i < 5; ++i)
      if ((top >> i & 1) != 0) sum ^= kGenerator[i];
  }
  return sum;
}

// Decodes Bech32 (BIP 173) with this prefix; "" if `text` is invalid.
std::string DecodeBech32(absl::string_view text, absl::string_view prefix) {
  const std::string lower = absl::AsciiStrToLower(text);
  if (lower != text && absl::AsciiStrToUpper(text) != text) return "";
  const size_t one = lower.rfind('1');
  if (lower.size() > kMaxBech32 || one == std::string::npos || lower.substr(0, one) != ToStd(prefix))
    return "";
  std::vector<uint8_t> digits;
  for (const char c : lower.substr(0, one)) digits.push_back(static_cast<uint8_t>(c >> 5));
  digits.push_back(0);
  for (const char c : lower.substr(0, one)) digits.push_back(static_cast<uint8_t>(c & 31));
  const size_t begin = digits.size();
  for (const char c : lower.substr(one + 1)) {
    const size_t digit = kBech32.find(c);
    if (digit == absl::string_view::npos) return "";
    digits.push_back(static_cast<uint8_t>(digit));
  }
  if (digits.size() < begin + 6 || Polymod(digits) != 1) return "";
  std::string out;
  uint32_t bits = 0;
  int have = 0;
  for (size_t i = begin; i < digits.size() - 6; ++i) {
    bits = (bits << 5 | digits[i]) & 0xfff;
    have += 5;
    if (have >= 8) out += static_cast<char>(bits >> (have -= 8) & 0xff);
  }
  return have < 5 && (bits & ((1u << have) - 1)) == 0 ? out : "";
}

struct FreeKey {
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
};
using Key = std::unique_ptr<EVP_PKEY, FreeKey>;

const unsigned char* Bytes(const std::string& text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

}  // namespace

std::string PublicKeyOf(const std::string& private_key) {
  const Key key(
      EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, Bytes(private_key), private_key.size()));
  std::string out(kKeyBytes, '\0');
  size_t size = out.size();
  const bool good =
      key != nullptr &&
      EVP_PKEY_get_raw_public_key(key.get(), reinterpret_cast<unsigned char*>(out.data()), &size) == 1;
  return good ? out : "";
}

std::string SharedSecret(const std::string& private_key, const std::string& public_key) {
  const Key own(
      EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, Bytes(private_key), private_key.size()));
  const Key other(
      EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr, Bytes(public_key), public_key.size()));
  const std::unique_ptr<EVP_PKEY_CTX, void (*)(EVP_PKEY_CTX*)> context(EVP_PKEY_CTX_new(own.get(), nullptr),
                                                                       &EVP_PKEY_CTX_free);
  std::string out(kKeyBytes, '\0');
  size_t size = out.size();
  // OpenSSL refuses a public key that would make the secret zero.
  const bool good = own != nullptr && other != nullptr && EVP_PKEY_derive_init(context.get()) == 1 &&
                    EVP_PKEY_derive_set_peer(context.get(), other.get()) == 1 &&
                    EVP_PKEY_derive(context.get(), reinterpret_cast<unsigned char*>(out.data()), &size) == 1;
  ERR_clear_error();
  return good ? out : "";
}

absl::StatusOr<AgeRecipient> ParseRecipient(absl::string_view text) {
  AgeRecipient out{DecodeBech32(text, kRecipientPrefix)};
  if (out.key.size() == kKeyBytes) return out;
  if (absl::AsciiStrToLower(text).find(kIdentityPrefix) != std::string::npos)
    return absl::InvalidArgumentError(
        "this is a private key, not a public one (age1...); remove it and make a new pair");
  return absl::InvalidArgumentError(absl::StrCat(
      "\"", Cut(text, 80), "\" is not an age public key; copy the line age1... that age-keygen prints"));
}

absl::StatusOr<std::vector<AgeRecipient>> ParseRecipients(const std::vector<std::string>& texts) {
  std::vector<AgeRecipient> out;
  for (const std::string& text : texts) {
    MAINSTAY_ASSIGN_OR_RETURN(AgeRecipient recipient, ParseRecipient(text));
    out.push_back(std::move(recipient));
  }
  return out;
}

absl::StatusOr<std::vector<AgeIdentity>> ParseIdentities(absl::string_view text) {
  std::vector<AgeIdentity> out;
  int number = 0;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    ++number;
    line = absl::StripAsciiWhitespace(line);
    if (line.empty() || line[0] == '#') continue;
    AgeIdentity identity{DecodeBech32(line, kIdentityPrefix), ""};
    if (identity.key.size() != kKeyBytes)
      return absl::InvalidArgumentError(
          absl::StrCat("line ", number, " is not an age private key (AGE-SECRET-KEY-1...)"));
    identity.public_key = PublicKeyOf(identity.key);
    out.push_back(std::move(identity));
  }
  if (out.empty()) return absl::InvalidArgumentError("there is no age private key (AGE-SECRET-KEY-1...)");
  return out;
}

absl::StatusOr<std::vector<AgeIdentity>> ReadIdentities(const std::string& path) {
  const absl::StatusOr<std::string> text = path == "-"
                                               ? ReadHead(STDIN_FILENO, "standard input", kMaxIdentities)
                                               : ReadSecretFile(path, kMaxIdentities);
  if (!text.ok()) return absl::FailedPreconditionError(text.status().message());
  absl::StatusOr<std::vector<AgeIdentity>> out = ParseIdentities(*text);
  if (out.ok()) return out;
  return absl::InvalidArgumentError(absl::StrCat(path, ": ", out.status().message()));
}

}  // namespace mainstay::backup
