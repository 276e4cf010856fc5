#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/config/coordinator.h"

namespace mainstay::agent {
namespace {

using ::testing::HasSubstr;

LoadedCoordinator Load(const std::string& text, const ConfigSource& source = {}) {
  return LoadCoordinatorText(text, "c.yaml", source);
}

TEST(CoordinatorConfig, ASmallFileIsEnough) {
  const LoadedCoordinator c =
      Load("agents: ['unix:/run/a.sock', '127.0.0.1:7400']\n", {.flags = {{"name", "one"}}});
  ASSERT_TRUE(c.ok()) << c.Problems();
  EXPECT_EQ(c.settings.name, "one");
  EXPECT_EQ(c.settings.listen, "unix:/run/mainstay/coordinator.sock");
  EXPECT_EQ(c.settings.agents.size(), 2u);
  EXPECT_EQ(c.settings.lease, std::chrono::seconds(5));
  EXPECT_EQ(c.settings.log.format, LogFormat::kJson);
}

TEST(CoordinatorConfig, ProblemsHaveLinePathAndRemedy) {
  EXPECT_THAT(Load("").Problems(), HasSubstr("agents is empty"));
  const std::string off = Load("agents: ['10.0.0.7:7400']\nlisten:\n  grpc: 0.0.0.0:7500\n").Problems();
  EXPECT_THAT(off, HasSubstr("c.yaml:3: listen.grpc"));
  EXPECT_THAT(off, HasSubstr("agents[0] = \"10.0.0.7:7400\" is on another machine"));
  EXPECT_THAT(Load("directry: /run\n").Problems(), HasSubstr("did you mean directory?"));
  EXPECT_THAT(Load("directory: run\n").Problems(), HasSubstr("begin it with /"));
  EXPECT_THAT(Load("directory: /run\nlock: {path: /l, lease: 1s}\n").Problems(), HasSubstr("give 3s to 5m"));
  EXPECT_THAT(LoadCoordinator({.file = "/nowhere/c.yaml"}).Problems(), HasSubstr("/nowhere/c.yaml"));
}

}  // namespace
}  // namespace mainstay::agent
