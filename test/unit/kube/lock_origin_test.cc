// How a lock is told from a copy of it.
#include "lib/lease/kube/lock_origin.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/lease/kube/kube_store_text.h"

namespace mainstay::lease {
namespace {

// One write as the store makes it. Returns the object as the API server answers it.
Json WrittenBy(LockOrigin& origin, Json object, const std::string& uid) {
  if (!object.is_null()) origin.See(object);
  PutIntoConfigMap({"leader", "1", "state"}, &object);
  origin.Stamp(&object);
  object["metadata"]["uid"] = uid;
  origin.See(object);
  return object;
}

Json WithUid(Json object, const std::string& uid) {
  object["metadata"]["uid"] = uid;
  return object;
}

class LockOrigins : public ::testing::Test {
 protected:
  LockOrigins() {
    original_.SetBackups("bucket");
    lock_ = WrittenBy(original_, WrittenBy(original_, Json(), "u1"), "u1");
  }
  LockOrigin original_{"db/pg", nullptr};
  Json lock_;
};

TEST_F(LockOrigins, TheOriginalIsNoCopyAlsoAfterARestartOrANewLock) {
  LockOrigin restarted("db/pg", nullptr);
  restarted.Remember(original_.Current());
  EXPECT_EQ(restarted.See(lock_), "");
  const Json created = WrittenBy(original_, Json(), "u2");
  EXPECT_EQ(LockOrigin("db/pg", nullptr).See(created), "");
  EXPECT_EQ(restarted.See(created), "");
  EXPECT_EQ(restarted.Current().copy_of, "");
  EXPECT_TRUE(restarted.Recorded());
}

TEST_F(LockOrigins, ACopyInAnotherNamespaceOrAnotherKubernetesIsNotReadUntilItIsRewritten) {
  for (const char* home : {"staging/pg", "db/pg"}) {
    int changes = 0;
    LockOrigin copy(home, [&changes] { ++changes; });
    const Json restored = WithUid(lock_, "u2");
    EXPECT_THAT(copy.See(restored), ::testing::HasSubstr("a copy of the lock db/pg")) << home;
    EXPECT_EQ(changes, 1);
    EXPECT_FALSE(copy.Recorded());
    const Json own = WrittenBy(copy, restored, "u2");
    EXPECT_TRUE(copy.Recorded());
    LockOrigin newcomer(home, nullptr);
    EXPECT_EQ(newcomer.See(own), "");
    EXPECT_EQ(newcomer.Current(), (Origin{home, "", "db/pg", "bucket"}));
  }
}

TEST_F(LockOrigins, ACopyStaysOneWhenItsLockIsDeletedAndEndsWhenTheAnnotationIsRemoved) {
  LockOrigin copy("staging/pg", nullptr);
  WrittenBy(copy, WithUid(lock_, "u2"), "u2");
  LockOrigin restarted("staging/pg", nullptr);
  restarted.Remember(copy.Current());
  Json own = WrittenBy(restarted, Json(), "u3");
  EXPECT_EQ(restarted.Current().copy_of, "db/pg");
  ASSERT_EQ(own["metadata"]["annotations"].erase(kCopyOfAnnotation), 1U);
  own = WrittenBy(restarted, own, "u3");
  EXPECT_EQ(restarted.Current(), (Origin{"staging/pg", "", "", ""}));
  EXPECT_FALSE(own["metadata"]["annotations"].contains(kCopyOfAnnotation));
}

TEST_F(LockOrigins, VolumesThatWereCopiedWithoutTheLockSaySo) {
  LockOrigin empty("staging/pg", nullptr), copied("staging/pg", nullptr);
  copied.Remember(original_.Current());
  Json lock = WrittenBy(empty, Json(), "u2");
  EXPECT_EQ(copied.See(lock), "");
  EXPECT_EQ(copied.Current().copy_of_backups, "bucket");
  EXPECT_FALSE(copied.Recorded());
  lock = WrittenBy(copied, lock, "u2");
  empty.See(lock);
  EXPECT_EQ(empty.Current().copy_of, "db/pg");
}

TEST_F(LockOrigins, ASavedLockThatIsPutBackUnderRunningMembersIsTheirOwn) {
  EXPECT_EQ(original_.See(WithUid(lock_, "u2")), "");
  EXPECT_EQ(original_.Current().copy_of, "");
}

TEST_F(LockOrigins, WhatAnOlderAgentWroteIsRead) {
  Json older;
  PutIntoConfigMap({"leader", "1", "state"}, &older);
  EXPECT_EQ(LockOrigin("db/pg", nullptr).See(WithUid(older, "u1")), "");
  Json renewed = WithUid(lock_, "u2");
  PutIntoConfigMap({"leader", "2", "state"}, &renewed);
  EXPECT_EQ(LockOrigin("db/pg", nullptr).See(renewed), "");
}

}  // namespace
}  // namespace mainstay::lease
