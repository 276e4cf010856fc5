#include "lib/engine/postgres/libpq_environment.h"

#include <gtest/gtest.h>
#include <stdlib.h>

namespace mainstay::engine::postgres {
namespace {

TEST(LibpqEnvironment, OnlyItsVariablesAreRemoved) {
  const auto of_libpq = {"PGPASSWORD", "PGHOSTADDR", "PGOPTIONS", "PGSERVICE", "PGSSLMODE", "PGTZ"};
  for (const char* name : of_libpq) setenv(name, "x", 1);
  setenv("PG_MAJOR", "18", 1);
  ClearLibpqEnvironment();
  for (const char* name : of_libpq) EXPECT_EQ(getenv(name), nullptr) << name;
  EXPECT_STREQ(getenv("PG_MAJOR"), "18");
}

TEST(LibpqEnvironment, WhatTightensTlsStays) {
  setenv("PGSSLROOTCERT", "/tls/ca.crt", 1);
  for (const char* mode : {"require", "verify-ca", "verify-full"}) {
    setenv("PGSSLMODE", mode, 1);
    ClearLibpqEnvironment();
    EXPECT_STREQ(getenv("PGSSLMODE"), mode);
    EXPECT_STREQ(getenv("PGSSLROOTCERT"), "/tls/ca.crt");
  }
  setenv("PGSSLMODE", "disable", 1);
  ClearLibpqEnvironment();
  EXPECT_EQ(getenv("PGSSLMODE"), nullptr);
  unsetenv("PGSSLROOTCERT");
}

}  // namespace
}  // namespace mainstay::engine::postgres
