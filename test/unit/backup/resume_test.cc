// A restore that was interrupted goes on where it was, and trusts nothing else.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "absl/strings/str_cat.h"
#include "lib/backup/part_writer.h"
#include "lib/backup/postgres/restore.h"
#include "lib/backup/transfer_store.h"
#include "test/unit/backup/archives.h"
#include "test/unit/backup/tars.h"

namespace mainstay::backup {
namespace {

namespace fs = std::filesystem;

class ResumeTest : public ArchivesTest {
 protected:
  using Files = std::vector<std::pair<std::string, std::string>>;

  void SetUp() override {
    plan_.archive = Archive("01:00:00", 1);
    plan_.backup.id = NewId(At("02:00:00"));
    plan_.backup.timeline = 1;
    PartWriter writer(store_.get(), Folder(), PartName, {.part_bytes = 1500}, [](const BackupProgress&) {});
    const auto write = [&writer](const char* name, const std::string& text) {
      writer.Begin({name});
      ASSERT_TRUE(writer.Data(text).ok() && writer.End().ok());
    };
    write("16400", TarOf(Table("data.tablespaces/16400/", {3000, 700})));
    write("base", TarOf(Table("data/", {100, 0, 512, 9000, 1, 1499, 2048, 4000})));
    write(kManifest, expected_["data/backup_manifest"] = Random(4000));
    plan_.backup.streams = writer.streams();
    for (const BackupStream& stream : writer.streams())
      for (uint32_t part = 1; part <= stream.parts; ++part)
        parts_.push_back(Folder() + PartName(stream, part));
  }
  std::string Folder() const { return plan_.backup.Folder(plan_.archive); }
  std::string Random(size_t bytes) {
    std::string out(bytes, '\0');
    for (char& c : out) c = static_cast<char>((seed_ = seed_ * 1664525 + 1013904223) >> 24);
    return out;
  }
  Files Table(const std::string& where, const std::vector<size_t>& sizes) {
    Files out = {{"5/", ""}};
    for (const size_t size : sizes) {
      out.emplace_back(absl::StrCat("5/", out.size()), Random(size));
      expected_[where + out.back().first] = out.back().second;
    }
    return out;
  }

  // Runs a restore while the storage lacks the parts outside [from, to).
  absl::Status Run(size_t from, size_t to, bool* resumed = nullptr) {
    const auto move = [&](const char* before, const char* after) {
      for (size_t i = 0; i < parts_.size(); ++i) {
        const std::string path = dir_.path() + "/" + parts_[i];
        if (i < from || i >= to) fs::rename(path + before, path + after);
      }
    };
    const auto store = *OpenForTransfers({"file://" + dir_.path()}, "");
    Restore restore(plan_, In("data"), store.get());
    restore.MakeResumable(Duration::zero());
    if (resumed != nullptr) *resumed = restore.Resume();
    move("", ".away");
    absl::Status status = restore.Fetch([this](const RestoreProgress& now) { progress_ = now; });
    move(".away", "");
    return status;
  }
  bool Resumes() {
    const auto store = *OpenForTransfers({"file://" + dir_.path()}, "");
    Restore restore(plan_, In("data"), store.get());
    restore.MakeResumable();
    return restore.Resume();
  }
  std::string In(const std::string& name) const { return to_.path() + "/run/" + name; }
  void ExpectComplete() const {
    for (const auto& [name, content] : expected_)
      EXPECT_TRUE(ReadFile(In(name), 1 << 20).value_or("missing") == content) << name;
    EXPECT_FALSE(fs::exists(In("data.resume")));
    EXPECT_EQ(progress_.stored_bytes, progress_.of);
  }

  store::TempDir to_;
  RestorePlan plan_;
  RestoreProgress progress_;
  std::vector<std::string> parts_;
  std::map<std::string, std::string> expected_;
  uint32_t seed_ = 7;
};

TEST_F(ResumeTest, GoesOnAfterEachPartWithoutTheEarlierOnes) {
  constexpr size_t kPartsOfLargestFile = 7;
  ASSERT_GT(parts_.size(), 2 * kPartsOfLargestFile);
  for (size_t stop = 1; stop < parts_.size(); ++stop) {
    SCOPED_TRACE(stop);
    fs::remove_all(In(""));
    ASSERT_FALSE(Run(0, stop).ok());
    bool resumed = false;
    ASSERT_EQ(Run(stop - std::min(stop, kPartsOfLargestFile), parts_.size(), &resumed), absl::OkStatus());
    EXPECT_TRUE(resumed);
    ExpectComplete();
  }
}

TEST_F(ResumeTest, WhatFollowsTheSavedPointIsWrittenAnew) {
  ASSERT_FALSE(Run(0, 1).ok());
  fs::copy_file(In("data.resume/point"), In("early"));
  fs::remove_all(In("data.tablespaces"));
  ASSERT_FALSE(Run(0, parts_.size() - 1).ok());
  // As after a power cut: later files and their records exist, but not their content.
  fs::copy_file(In("early"), In("data.resume/point"), fs::copy_options::overwrite_existing);
  for (const auto& [name, content] : expected_) std::ofstream(In(name)) << std::string(content.size(), '\0');
  bool resumed = false;
  ASSERT_EQ(Run(0, parts_.size(), &resumed), absl::OkStatus());
  EXPECT_TRUE(resumed);
  ExpectComplete();
}

TEST_F(ResumeTest, StartsOverIfAnythingHasChanged) {
  const std::vector<std::function<void()>> changes = {
      [this] { fs::remove(In("data/5/1")); },
      [this] { fs::resize_file(In("data.tablespaces/16400/5/1"), 10); },
      [this] {
        fs::last_write_time(In("data/5/4"), fs::last_write_time(In("data/5/4")) + std::chrono::seconds(1));
      },
      [this] { fs::resize_file(In("data.resume/files"), fs::file_size(In("data.resume/files")) - 9); },
      [this] { fs::resize_file(In("data.resume/point"), fs::file_size(In("data.resume/point")) - 2); },
      [this] { plan_.backup.id = NewId(At("03:00:00")); }};
  for (size_t i = 0; i < changes.size(); ++i) {
    fs::remove_all(In(""));
    ASSERT_FALSE(Run(0, parts_.size() - 1).ok());
    ASSERT_TRUE(Resumes());
    changes[i]();
    EXPECT_FALSE(Resumes()) << i;
  }
}

}  // namespace
}  // namespace mainstay::backup
