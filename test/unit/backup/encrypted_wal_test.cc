// An archive whose agents have public keys only: they go on where others stopped, and whoever has the private key
// reads all of it, also what was stored before it was encrypted.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "absl/strings/match.h"
#include "lib/backup/marked_object.h"
#include "lib/backup/packer.h"
#include "lib/backup/postgres/catalog.h"
#include "lib/backup/postgres/verify.h"
#include "lib/backup/postgres/wal_archiver.h"
#include "lib/backup/transfer_store.h"
#include "lib/store/directory_store.h"
#include "test/unit/backup/fake_primary.h"
#include "test/unit/backup/test_keys.h"

namespace mainstay::backup {
namespace {

using namespace std::chrono_literals;
using store::In;
using store::ObjectInfo;
using store::TempDir;

class EncryptedWalTest : public ::testing::Test {
 protected:
  EncryptedWalTest() {
    keys_.Write("identity", kPrivate);
    reader_ = *OpenForTransfers({"file://" + dir_.path()}, keys_.path() + "/identity");
  }
  std::unique_ptr<WalArchiver> Agent(FakePrimary* primary, bool encrypted = true) {
    WalArchiver::Options options{.cluster = "pg", .wal_dir = primary->wal(), .spool_dir = keys_.path()};
    if (encrypted) options.recipients = *ParseRecipients({kPublic});
    return std::make_unique<WalArchiver>(options, primary, store_.get());
  }
  std::vector<std::string> Names() {
    std::vector<std::string> out;
    const auto objects = store_->List({}, In(10s));
    for (const ObjectInfo& object : *objects) out.push_back(object.name);
    return out;
  }
  ArchiveInfo Info() {
    for (const std::string& name : Names())
      if (absl::EndsWith(name, "/archive.json"))
        return *ParseArchiveInfo(*store::GetText(store_.get(), name, 10'000, In(10s)));
    return {};
  }
  size_t Archives() {
    const std::vector<std::string> names = Names();
    return static_cast<size_t>(std::count_if(names.begin(), names.end(), [](const std::string& name) {
      return absl::EndsWith(name, "/archive.json");
    }));
  }
  // The log as a restore would have it.
  std::string Stored(const ArchiveInfo& info) {
    const auto wal = ReadWal(store_.get(), info, info.begin, 1, In(10s));
    EXPECT_TRUE(wal.ok()) << wal.status();
    std::string out;
    for (const WalObject& piece : wal->segments) {
      out.resize(piece.start + piece.from - info.begin);
      Decompressor plain([&](absl::string_view bytes) {
        out.append(bytes.data(), bytes.size());
        return absl::OkStatus();
      });
      EXPECT_EQ(reader_->Get(
                    info.Folder() + ObjectOf(piece, kTestSegment), {},
                    [&](absl::string_view bytes) { return plain.Write(bytes); }, In(10s)),
                absl::OkStatus());
      EXPECT_EQ(plain.Finish(), absl::OkStatus());
    }
    return out;
  }

  const TempDir dir_, keys_;
  const std::unique_ptr<store::ObjectStore> store_ = store::MakeDirectoryStore(dir_.path());
  std::unique_ptr<store::ObjectStore> reader_;
};

TEST_F(EncryptedWalTest, GoesOnAfterAFailover) {
  FakePrimary old, next;
  const auto first = Agent(&old);
  old.Write(1'500'000);
  ASSERT_EQ(first->Step(), absl::OkStatus());
  // This copy of the slot is behind: its segments are stored already, encrypted with other keys of the stream.
  const std::vector<Slot> copy = old.slots;
  old.Write(3'000'000);
  ASSERT_EQ(first->Step(), absl::OkStatus());
  next.TakeOver(old, old.log().size(), copy);
  next.Write(1'500'000);
  ASSERT_EQ(Agent(&next)->Step(), absl::OkStatus());
  EXPECT_EQ(Archives(), 1u);
  EXPECT_EQ(Stored(Info()), next.log().substr(Info().begin));
  for (const std::string& name : Names())
    EXPECT_TRUE(absl::EndsWith(name, ".age") || absl::EndsWith(name, ".json") ||
                absl::EndsWith(name, ".history"))
        << name;
}

// The same name, with other content in it or with nothing that tells of it.
TEST_F(EncryptedWalTest, AnotherSegmentInTheWay) {
  for (const bool marked : {true, false}) {
    FakePrimary primary;
    const auto archiver = Agent(&primary);
    ASSERT_EQ(archiver->Step(), absl::OkStatus());
    const size_t before = Archives();
    const ArchiveInfo info = *ParseArchiveInfo(*store::GetText(
        store_.get(), absl::StrCat("pg/", archiver->status().archive, "/archive.json"), 10'000, In(10s)));
    const std::string other(kTestSegment, 'x');
    std::string sealed;
    Packer packer(
        *ParseRecipients({kPublic}),
        [&](absl::string_view piece) {
          sealed.append(piece.data(), piece.size());
          return absl::OkStatus();
        },
        marked ? std::optional<AgeMark>(*MarkOfContent(store::Content::OfText(other))) : std::nullopt);
    ASSERT_TRUE(packer.Write(other).ok() && packer.Finish().ok());
    const std::string name =
        info.Folder() + SegmentObject(engine::postgres::WalFileName(1, info.begin, kTestSegment)) + ".age";
    ASSERT_EQ(store_->PutNew(name, store::Content::OfText(sealed), In(10s)), absl::OkStatus());
    primary.Write(1'500'000);
    EXPECT_TRUE(absl::IsDataLoss(archiver->Step()));
    EXPECT_EQ(archiver->Step(), absl::OkStatus());
    EXPECT_EQ(Archives(), before + 1);
  }
}

TEST_F(EncryptedWalTest, ReadsAMixedArchive) {
  FakePrimary primary;
  for (const bool encrypted : {false, true, false, true}) {
    const auto archiver = Agent(&primary, encrypted);
    for (int i = 0; i < 3; ++i) {
      primary.Write(700'000);
      ASSERT_EQ(archiver->Step(), absl::OkStatus());
    }
  }
  EXPECT_EQ(Archives(), 1u);
  const ArchiveInfo info = Info();
  EXPECT_EQ(Stored(info), primary.log().substr(info.begin));
  RestorePlan plan;
  plan.archive = info;
  plan.wal = *ReadWal(store_.get(), info, info.begin, 1, In(10s));
  const auto tell = [](const RestoreProgress&) {};
  EXPECT_EQ(VerifyBackup(plan, reader_.get(), tell), absl::OkStatus());
  const auto without = OpenForTransfers({"file://" + dir_.path()}, "");
  EXPECT_TRUE(absl::IsFailedPrecondition(VerifyBackup(plan, without->get(), tell)));
}

}  // namespace
}  // namespace mainstay::backup
