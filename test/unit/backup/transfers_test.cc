// Parallel downloads, uploads and zstd: how many requests are in flight, how much is held, and where errors go.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <map>
#include <mutex>
#include <set>
#include <thread>

#include "absl/strings/str_cat.h"
#include "lib/backup/object_reader.h"
#include "lib/backup/part_writer.h"
#include "lib/backup/transfer_store.h"
#include "lib/base/result.h"
#include "test/waits.h"

namespace mainstay::backup {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

constexpr size_t kPiece = 64 << 10;

// What all connections share.
struct Storage {
  template <class F>
  auto Locked(F f) {
    const std::lock_guard lock(mutex);
    const auto out = f();
    changed.notify_all();
    return out;
  }
  size_t InFlight() {
    return Locked([this] { return in_flight; });
  }

  std::mutex mutex;
  std::condition_variable changed;
  std::map<std::string, std::string> objects;
  std::map<std::string, absl::Status> errors;
  std::set<std::string> hanging;  // their requests end only by Interrupt
  size_t gather = 0;              // no request is answered until so many have been in flight at once
  size_t in_flight = 0, most_in_flight = 0;
  std::atomic<uint64_t> sent = 0;  // bytes that a sink has taken
  std::atomic<int> gets = 0;
};

class Connection : public store::ObjectStore {
 public:
  explicit Connection(Storage* storage) : s_(storage) {}
  absl::Status PutNew(const std::string& name, const store::Content& content, MonoTime) override {
    MAINSTAY_RETURN_IF_ERROR(Admit(name));
    const std::lock_guard lock(s_->mutex);
    return content.Read(0, content.size(), &s_->objects[name]);
  }
  absl::Status Get(const std::string& name, const store::Range&, const Sink& sink,
                   MonoTime deadline) override {
    ++s_->gets;
    MAINSTAY_RETURN_IF_ERROR(Admit(name));
    const auto found = s_->objects.find(name);
    if (found == s_->objects.end()) return absl::NotFoundError("404");
    const absl::string_view text = found->second;
    for (size_t at = 0; at < text.size(); at += kPiece) {
      if (BootClock().Now() >= deadline) return absl::DeadlineExceededError("late");
      MAINSTAY_RETURN_IF_ERROR(sink(text.substr(at, kPiece)));
      s_->sent += text.substr(at, kPiece).size();
    }
    return absl::OkStatus();
  }
  absl::StatusOr<std::vector<store::ObjectInfo>> List(const store::ListQuery&, MonoTime) override {
    return absl::UnimplementedError("list");
  }
  absl::Status Delete(const std::string&, MonoTime) override { return absl::UnimplementedError("delete"); }
  absl::StatusOr<bool> RefusesOverwrites(MonoTime) override { return true; }
  void Interrupt() override {
    s_->Locked([this] { return interrupted_ = true; });
  }
  std::string Describe() const override { return "memory"; }

 private:
  absl::Status Admit(const std::string& name) {
    std::unique_lock lock(s_->mutex);
    EXPECT_FALSE(std::exchange(in_use_, true)) << "two threads share a connection";
    s_->most_in_flight = std::max(s_->most_in_flight, ++s_->in_flight);
    s_->changed.notify_all();
    EXPECT_TRUE(s_->changed.wait_for(lock, 30s, [&] {
      return interrupted_ || (s_->most_in_flight >= s_->gather && !s_->hanging.contains(name));
    })) << name;
    --s_->in_flight;
    in_use_ = false;
    if (interrupted_) return absl::CancelledError("interrupted");
    return s_->errors.contains(name) ? s_->errors[name] : absl::OkStatus();
  }

  Storage* const s_;
  bool interrupted_ = false, in_use_ = false;
};

std::string Noise(size_t bytes, uint32_t x = 7) {
  std::string out(bytes, '\0');
  for (char& c : out) c = static_cast<char>((x = x * 1664525 + 1013904223) >> 24);
  return out;
}

Sink Into(std::string* out) {
  return [out](absl::string_view piece) {
    out->append(piece.data(), piece.size());
    return absl::OkStatus();
  };
}

std::string Packed(const std::string& text, size_t frame) {
  std::string out;
  Compressor pack(Into(&out), kFastLevel, frame);
  EXPECT_TRUE(pack.Write(text).ok() && pack.Finish().ok());
  return out;
}

std::string Numbered(size_t i) { return absl::StrCat("part-", i + 1); }
std::string NameOfPart(const BackupStream&, uint32_t part) { return Numbered(part - 1); }

class TransfersTest : public ::testing::Test {
 protected:
  absl::Status Write(const std::string& text, uint32_t max_parts = kMaxParts) {
    PartWriter writer(store_.get(), "", NameOfPart,
                      {.part_bytes = 1000, .max_parts = max_parts, .parallel = true},
                      [this](const BackupProgress& now) { progress_ = now; });
    writer.Begin({"base"});
    MAINSTAY_RETURN_IF_ERROR(writer.Data(text));
    MAINSTAY_RETURN_IF_ERROR(writer.End());
    stream_ = writer.streams().back();
    return absl::OkStatus();
  }
  absl::Status Read() { return ReadParts(store_.get(), "", NameOfPart, stream_, {}, Into(&read_)); }

  Storage storage_;
  absl::Status refusal_;  // of further connections
  const std::unique_ptr<store::ObjectStore> store_ =
      *WithConnections([this]() -> absl::StatusOr<std::unique_ptr<store::ObjectStore>> {
        MAINSTAY_RETURN_IF_ERROR(refusal_);
        return std::make_unique<Connection>(&storage_);
      });
  const std::string text_ = Noise(50'500);
  BackupStream stream_;
  BackupProgress progress_;
  std::string read_;
};

TEST_F(TransfersTest, SeveralRequestsAreInFlightAndTheOrderIsKept) {
  storage_.gather = kUploads;
  ASSERT_EQ(Write(text_), absl::OkStatus());
  EXPECT_EQ(storage_.most_in_flight, kUploads);
  EXPECT_EQ(progress_.bytes, text_.size());
  EXPECT_EQ(progress_.stored_bytes, stream_.stored_bytes);
  storage_.gather = kDownloads;
  ASSERT_EQ(Read(), absl::OkStatus());
  EXPECT_EQ(storage_.most_in_flight, kDownloads);
  EXPECT_TRUE(read_ == text_);
}

TEST_F(TransfersTest, TheNextReaderGetsTheSameConnectionsUnlessTheyWereInterrupted) {
  ASSERT_EQ(Write(text_), absl::OkStatus());
  ASSERT_EQ(Read(), absl::OkStatus());
  refusal_ = absl::UnavailableError("no further login");
  EXPECT_EQ(Read(), absl::OkStatus());
  storage_.errors["part-2"] = absl::PermissionDeniedError("for once");
  EXPECT_TRUE(absl::IsPermissionDenied(Read()));
  storage_.errors.clear();
  refusal_ = absl::OkStatus();
  EXPECT_EQ(Read(), absl::OkStatus());
}

TEST_F(TransfersTest, PartsAreTheBytesThatOneThreadWrites) {
  ASSERT_EQ(Write(text_), absl::OkStatus());
  std::string joined;
  for (size_t i = 0; i < stream_.parts; ++i) joined += storage_.objects.at(Numbered(i));
  EXPECT_TRUE(joined == Packed(text_, 1000));
}

TEST_F(TransfersTest, PartsThatHaveGrownGoOneAtATime) {
  storage_.hanging = {"part-3"};
  std::thread writer([this] { EXPECT_TRUE(absl::IsCancelled(Write(text_, /*max_parts=*/20))); });
  EXPECT_TRUE(Eventually([this] {
    return storage_.Locked([this] { return storage_.objects.size() >= 2 && storage_.in_flight > 0; });
  }));
  std::this_thread::sleep_for(200ms);  // the length of the fault
  store_->Interrupt();
  writer.join();
  EXPECT_EQ(storage_.objects.size(), 2U);
}

TEST_F(TransfersTest, AFailedUploadFailsTheStreamAndEndsTheOthers) {
  storage_.errors["part-51"] = absl::PermissionDeniedError("the last one");
  EXPECT_EQ(Write(text_), storage_.errors["part-51"]);
  storage_.errors["part-20"] = absl::UnavailableError("in the middle");
  storage_.hanging = {"part-21"};
  EXPECT_EQ(Write(text_), storage_.errors["part-20"]);
  EXPECT_EQ(storage_.InFlight(), 0U);
}

TEST_F(TransfersTest, AnErrorComesInItsTurnAndNamesItsObject) {
  ASSERT_EQ(Write(text_), absl::OkStatus());
  storage_.objects["part-20"][500] ^= 1;
  storage_.objects.erase("part-21");
  storage_.hanging = {"part-22"};
  const absl::Status status = Read();
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr("part-20"));
  EXPECT_TRUE(read_ == text_.substr(0, 19'000));
  EXPECT_EQ(storage_.InFlight(), 0U);
}

TEST_F(TransfersTest, ObjectsAfterADamagedOneAreStillRead) {
  for (size_t i = 0; i < 20; ++i) storage_.objects[Numbered(i)] = Packed(text_, 1000);
  storage_.objects["part-2"] = Noise(3 * kDownloadBuffer);
  storage_.objects["part-3"].pop_back();
  storage_.objects["part-4"].clear();
  ObjectReader reader(store_.get(), 20, Numbered, {});
  for (size_t i = 0; i < 20; ++i) {
    std::string got;
    const absl::Status status = reader.Next(Into(&got), /*last=*/true);
    EXPECT_TRUE(i >= 1 && i <= 3 ? absl::IsDataLoss(status) : status.ok() && got == text_) << i << status;
  }
}

TEST_F(TransfersTest, FramesOfOtherProgramsAreRead) {
  const std::string text = Noise(3 * kLongFrame), zeros(3 * kLongFrame, '\0');
  for (const std::string& plain : {text, zeros}) {
    for (const size_t frame : {size_t{0}, size_t{70'000}, 2 * kLongFrame}) {
      const std::string packed = Packed(text_, 1000) + Packed(plain, frame);
      stream_.parts = 3;  // cut anywhere
      for (size_t i = 0, size = packed.size() / 3 + 1; i < 3; ++i)
        storage_.objects[Numbered(i)] = packed.substr(i * size, size);
      read_.clear();
      EXPECT_EQ(Read(), absl::OkStatus()) << frame;
      EXPECT_TRUE(read_ == text_ + plain) << frame;
    }
  }
}

TEST_F(TransfersTest, DownloadsWaitForASlowReader) {
  const std::string large = Noise(2 * kDownloadBuffer + 17);
  constexpr size_t kCount = kDownloads + 2;
  constexpr uint64_t kBound = kDownloads * kDownloadBuffer;
  for (size_t i = 0; i < kCount; ++i) storage_.objects[Numbered(i)] = large;
  ReadAhead objects(store_.get(), kCount, Numbered, {});
  uint64_t taken = 0;
  for (size_t i = 0; i < kCount; ++i) {
    std::string got;
    const Sink slow = [&](absl::string_view piece) {
      EXPECT_TRUE(taken > 0 || Eventually([this] { return storage_.sent >= kBound; }));
      EXPECT_LE(storage_.sent, taken + kBound);
      taken += piece.size();
      return Into(&got)(piece);
    };
    ASSERT_EQ(objects.Next(slow), absl::OkStatus());
    EXPECT_TRUE(got == large) << i;
  }
}

TEST_F(TransfersTest, WaitingForTheReaderIsNoTimeout) {
  const std::string large = Noise(kDownloadBuffer + 3 * kPiece);
  storage_.objects = {{"part-1", "first"}, {"part-2", large}};
  ReadAhead objects(store_.get(), 2, Numbered, {.timeout = 2s});
  ASSERT_EQ(objects.Next(Into(&read_)), absl::OkStatus());
  std::this_thread::sleep_for(2500ms);  // the length of the fault
  ASSERT_EQ(objects.Next(Into(&read_)), absl::OkStatus());
  EXPECT_TRUE(read_ == "first" + large);
  EXPECT_EQ(storage_.gets, 3);
}

TEST_F(TransfersTest, InterruptEndsAllRequests) {
  ASSERT_EQ(Write(text_), absl::OkStatus());
  storage_.gather = kDownloads + 1;
  std::thread reader([this] { EXPECT_TRUE(absl::IsCancelled(Read())); });
  EXPECT_TRUE(Eventually([this] { return storage_.InFlight() == kDownloads; }));
  store_->Interrupt();
  reader.join();
  EXPECT_EQ(storage_.InFlight(), 0U);
  EXPECT_TRUE(absl::IsCancelled(Write(text_)));
}

TEST_F(TransfersTest, InterruptDoesNotWaitForWhatIsBuffered) {
  storage_.objects = {{"part-1", Noise(kDownloadBuffer)}, {"part-2", ""}};
  ReadAhead objects(store_.get(), 2, Numbered, {});
  int pieces = 0;
  const Sink interrupt = [&](absl::string_view) {
    EXPECT_TRUE(Eventually([this] { return storage_.sent == kDownloadBuffer; }));
    ++pieces;
    store_->Interrupt();
    return absl::OkStatus();
  };
  EXPECT_TRUE(absl::IsCancelled(objects.Next(interrupt)));
  EXPECT_EQ(pieces, 1);
}

TEST_F(TransfersTest, AMissingFileOfAuthoritiesIsNoMissingObject) {
  ASSERT_EQ(Write(text_), absl::OkStatus());
  refusal_ = absl::NotFoundError("ca.crt");
  const absl::Status status = Read();
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr("ca.crt"));
}

}  // namespace
}  // namespace mainstay::backup
