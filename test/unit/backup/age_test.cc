// Encrypted streams, with the program `age` as the judge of the format.
#include "lib/age/age.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <random>
#include <sstream>

#include "lib/backup/packer.h"
#include "lib/backup/transfer_store.h"
#include "lib/store/directory_store.h"
#include "test/store/storage_process.h"
#include "test/unit/backup/test_keys.h"

namespace mainstay::backup {
namespace {

using namespace std::chrono_literals;
using store::In;
using store::TempDir;
using ::testing::HasSubstr;

// `age-keygen` wrote these.
constexpr char kOtherPublic[] = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";

Sink Into(std::string* out) {
  return [out](absl::string_view piece) {
    out->append(piece.data(), piece.size());
    return absl::OkStatus();
  };
}

std::string Noise(size_t size) {
  std::string out(size, '\0');
  std::mt19937 rng(static_cast<unsigned>(size));
  for (char& c : out) c = static_cast<char>(rng());
  return out;
}

std::vector<AgeRecipient> Recipients(const std::vector<std::string>& texts = {kPublic}) {
  return *ParseRecipients(texts);
}

std::string Encrypt(const std::string& text, size_t step = 10'000,
                    std::optional<AgeMark> mark = std::nullopt) {
  std::string out;
  Encryptor encryptor(Recipients({kOtherPublic, kPublic}), Into(&out), std::move(mark));
  for (size_t at = 0; at < text.size(); at += step)
    EXPECT_EQ(encryptor.Write(absl::string_view(text).substr(at, step)), absl::OkStatus());
  EXPECT_EQ(encryptor.Finish(), absl::OkStatus());
  return out;
}

absl::StatusOr<std::string> Decrypt(const std::string& sealed, size_t step = 7'777,
                                    const std::string& identity = kPrivate) {
  std::string out;
  Decryptor decryptor(*ParseIdentities(identity), Into(&out));
  for (size_t at = 0; at < sealed.size(); at += step) {
    const absl::Status status = decryptor.Write(absl::string_view(sealed).substr(at, step));
    if (!status.ok()) return status;
  }
  const absl::Status status = decryptor.Finish();
  if (!status.ok()) return status;
  return out;
}

constexpr size_t kSizes[] = {0, 1, 65'535, 65'536, 65'537, 131'072, 300'000};

TEST(Age, ReadsWhatItWrites) {
  for (const size_t size : kSizes) {
    const std::string text = Noise(size), sealed = Encrypt(text);
    EXPECT_EQ(Decrypt(sealed).value(), text) << size;
    EXPECT_EQ(Decrypt(sealed, 1'000'000).value(), text) << size;
    if (size <= 1) {
      EXPECT_EQ(Decrypt(sealed, 1).value(), text);
    }
  }
  EXPECT_NE(Encrypt("a"), Encrypt("a")) << "the same key twice";
}

TEST(Age, RefusesWhatWasChanged) {
  const std::string text = Noise(140'000), sealed = Encrypt(text);
  for (const size_t at :
       {size_t{5}, size_t{30}, size_t{150}, size_t{300}, size_t{330}, sealed.size() / 2, sealed.size() - 1}) {
    std::string changed = sealed;
    changed[at] = static_cast<char>(changed[at] ^ 1);
    EXPECT_FALSE(Decrypt(changed).ok()) << at;
  }
  // Cut off, also where a piece ends; or with more behind the end.
  const size_t header = (*ParseAgeHeader(sealed))->size + 16;
  for (const size_t size :
       {size_t{0}, size_t{10}, header - 1, header, header + 65'552, header + 2 * 65'552, sealed.size() - 1})
    EXPECT_TRUE(absl::IsDataLoss(Decrypt(sealed.substr(0, size)).status())) << size;
  EXPECT_FALSE(Decrypt(sealed + "x").ok());
  EXPECT_TRUE(absl::IsDataLoss(Decrypt("not encrypted at all").status()));
}

TEST(Age, OnlyARecipientReads) {
  std::string sealed;
  Encryptor encryptor(Recipients({kOtherPublic}), Into(&sealed));
  ASSERT_TRUE(encryptor.Write("secret").ok() && encryptor.Finish().ok());
  const auto refused = Decrypt(sealed);
  EXPECT_TRUE(absl::IsFailedPrecondition(refused.status())) << refused.status();
  EXPECT_THAT(std::string(refused.status().message()), HasSubstr("backup.recipients"));
}

TEST(Age, Keys) {
  EXPECT_EQ((*ParseIdentities(kPrivate))[0].public_key, ParseRecipient(kPublic)->key);
  EXPECT_EQ(ParseIdentities(std::string("# created: today\n\n") + kPrivate + "\r\n" + kPrivate)->size(), 2u);
  std::string wrong = kPublic;
  wrong[20] = wrong[20] == 'q' ? 'p' : 'q';
  for (const std::string& text : {wrong, std::string(), std::string("age1"), std::string("ssh-ed25519 AAAA")})
    EXPECT_FALSE(ParseRecipient(text).ok()) << text;
  for (const std::string before : {"", " ", "\"", "# created: 2026\n"}) {
    const auto swapped = ParseRecipient(before + kPrivate);
    EXPECT_THAT(std::string(swapped.status().message()), HasSubstr("this is a private key"));
    EXPECT_THAT(std::string(swapped.status().message()), ::testing::Not(HasSubstr("GFPYY")));
  }
  for (const std::string& text : {std::string(), std::string("# nothing"), std::string(kPublic)})
    EXPECT_FALSE(ParseIdentities(text).ok()) << text;
  EXPECT_THAT(std::string(ParseIdentities(std::string(kPrivate) + "x").status().message()),
              ::testing::Not(HasSubstr("GFPYY")));
}

TEST(Age, AMarkTellsWhatIsInside) {
  const AgeMark mark{Noise(16), Noise(32)};
  const std::string sealed = Encrypt("text", 10, mark);
  const auto header = ParseAgeHeader(sealed.substr(0, 4096));
  ASSERT_TRUE(header.ok() && *header) << header.status();
  EXPECT_EQ(MarkOf(**header)->salt, mark.salt);
  EXPECT_EQ(MarkOf(**header)->digest, mark.digest);
  EXPECT_EQ(Decrypt(sealed).value(), "text");
  EXPECT_FALSE(MarkOf(**ParseAgeHeader(Encrypt("text"))));
}

class AgeProgram : public ::testing::Test {
 protected:
  void SetUp() override {
    if (std::system("command -v age >/dev/null") != 0) GTEST_SKIP() << "the program age is not installed";
    dir_.Write("identity", kPrivate);
  }
  int Run(const std::string& command) const {
    return std::system(absl::StrCat("cd ", dir_.path(), " && ", command).c_str());
  }
  std::string Read(const std::string& name) const {
    std::ostringstream out;
    out << std::ifstream(dir_.path() + "/" + name, std::ios::binary).rdbuf();
    return out.str();
  }
  TempDir dir_;
};

TEST_F(AgeProgram, ReadsOurs) {
  for (const size_t size : kSizes) {
    const std::string text = Noise(size);
    dir_.Write("sealed", Encrypt(text, 10'000, AgeMark{Noise(16), Noise(32)}));
    ASSERT_EQ(Run("age -d -i identity -o plain sealed"), 0) << size;
    EXPECT_EQ(Read("plain"), text);
  }
}

TEST_F(AgeProgram, WritesWhatWeRead) {
  for (const size_t size : kSizes) {
    const std::string text = Noise(size);
    dir_.Write("plain", text);
    ASSERT_EQ(Run(absl::StrCat("age -r ", kOtherPublic, " -r ", kPublic, " -o sealed plain")), 0) << size;
    EXPECT_EQ(Decrypt(Read("sealed")).value(), text);
  }
}

TEST(DecryptingStore, ReadsBoth) {
  const TempDir dir;
  dir.Write("identity", kPrivate);
  std::filesystem::create_directory(dir.path() + "/store");
  const auto open = [&](const std::string& identity) {
    return OpenForTransfers({"file://" + dir.path() + "/store"}, identity);
  };
  auto store = open(dir.path() + "/identity");
  ASSERT_TRUE(store.ok()) << store.status();
  const std::string sealed = Encrypt("secret");
  ASSERT_TRUE((*store)->PutNew("a.age", store::Content::OfText(sealed), In(10s)).ok());
  ASSERT_TRUE((*store)->PutNew("b", store::Content::OfText("plain"), In(10s)).ok());
  EXPECT_EQ(store::GetText(store->get(), "a.age", 100, In(10s)).value(), "secret");
  EXPECT_EQ(store::GetText(store->get(), "b", 100, In(10s)).value(), "plain");
  const auto without = open("");
  EXPECT_EQ(store::GetText(without->get(), "b", 100, In(10s)).value(), "plain");
  EXPECT_THAT(std::string(store::GetText(without->get(), "a.age", 100, In(10s)).status().message()),
              HasSubstr("--identity"));
  EXPECT_TRUE(absl::IsFailedPrecondition(open(dir.path() + "/none").status()));
}

}  // namespace
}  // namespace mainstay::backup
