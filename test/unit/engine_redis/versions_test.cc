// Which server reads what another has saved.
#include "lib/engine/redis/info/versions.h"

#include <gtest/gtest.h>

namespace mainstay::engine::redis {
namespace {

ServerVersion Redis(const char* text) { return ParseVersion(false, text); }
ServerVersion Valkey(const char* text) { return ParseVersion(true, text); }

TEST(Versions, AreParsed) {
  EXPECT_EQ(Redis("7.2.11").major, 7);
  EXPECT_EQ(Redis("7.2.11").minor, 2);
  EXPECT_EQ(Valkey("9.1.0").ToString(), "Valkey 9.1.0");
  for (const char* odd : {"", "7", "x.2", "7.y"}) EXPECT_EQ(Redis(odd).major, 0) << odd;
}

TEST(Versions, AnOlderRedisDoesNotReadWhatANewerOneSaved) {
  const SavedBy saved{false, 14, Redis("8.8.0")};
  EXPECT_TRUE(CanRead(Redis("8.8.1"), saved));
  EXPECT_TRUE(CanRead(Redis("9.0.0"), saved));
  EXPECT_FALSE(CanRead(Redis("8.6.2"), saved));
  EXPECT_FALSE(CanRead(Redis("7.2.11"), saved));
  EXPECT_TRUE(CanRead(Redis("7.2.4"), {false, 11, Redis("7.2.11")}));
}

TEST(Versions, BetweenRedisAndValkey) {
  const SavedBy redis72{false, 11, Redis("7.2.11")}, redis74{false, 12, Redis("7.4.7")};
  EXPECT_TRUE(CanRead(Valkey("8.0.1"), redis72));
  EXPECT_TRUE(CanRead(Valkey("9.1.0"), redis72));
  EXPECT_FALSE(CanRead(Valkey("9.1.0"), redis74));
  const SavedBy valkey8{false, 11, Valkey("8.0.1")}, valkey9{true, 80, Valkey("9.1.0")};
  EXPECT_TRUE(CanRead(Redis("8.8.0"), valkey8));
  EXPECT_TRUE(CanRead(Redis("7.2.0"), valkey8));
  EXPECT_FALSE(CanRead(Redis("7.0.15"), valkey8));
  EXPECT_FALSE(CanRead(Redis("8.8.0"), valkey9));
  EXPECT_FALSE(CanRead(Valkey("8.0.1"), valkey9));
  EXPECT_TRUE(CanRead(Valkey("9.0.3"), valkey9));
}

TEST(Versions, OldOnesCutTheirReplicas) {
  EXPECT_TRUE(CutsItsReplicas(Redis("6.2.6")));
  for (const ServerVersion& later : {Redis("7.0.15"), Redis("8.8.0"), Valkey("7.2.5"), ServerVersion()})
    EXPECT_FALSE(CutsItsReplicas(later)) << later.ToString();
}

TEST(Versions, VectorAttributesAreSafeFromRedis810On) {
  for (const ServerVersion& old : {Redis("8.2.0"), Redis("8.8.6"), ServerVersion()})
    EXPECT_TRUE(MayLoseVectorAttributes(old)) << old.ToString();
  for (const ServerVersion& later : {Redis("8.10.0"), Redis("8.12.2"), Redis("9.0.0")})
    EXPECT_FALSE(MayLoseVectorAttributes(later)) << later.ToString();
}

TEST(Versions, WhatIsNotKnownIsLeftToTheServer) {
  EXPECT_TRUE(CanRead({}, {false, 14, Redis("8.8.0")}));
  EXPECT_TRUE(CanRead(Redis("7.0.15"), {}));
}

}  // namespace
}  // namespace mainstay::engine::redis
