// The three lists of engines agree: the schema's, the descriptions and the sections.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <iterator>

#include "agent/config/config.h"
#include "agent/config/section.h"
#include "lib/engine/description.h"
#include "mainstay/v1/config.pb.h"

namespace mainstay::agent {
namespace {

TEST(Engines, EveryEngineIsDescribed) {
  const auto* type = v1::AgentConfig::Engine_descriptor();
  EXPECT_EQ(static_cast<size_t>(type->value_count()), std::size(engine::kEngines));
  for (int i = 0; i < type->value_count(); ++i) {
    SCOPED_TRACE(type->value(i)->name());
    v1::AgentConfig message;
    message.set_engine(static_cast<v1::AgentConfig::Engine>(type->value(i)->number()));
    const engine::Description& description = EngineOf(message);
    EXPECT_NE(description.name, "");
    EXPECT_EQ(SectionOf(description).name, description.section);
  }
}

// A newer agent may report it to this command line or coordinator.
TEST(Engines, AnUnknownOneHasAPrimaryAndNothingElse) {
  const engine::Description& unknown = engine::Describe("mysql");
  EXPECT_TRUE(unknown.has_primary);
  EXPECT_EQ(unknown.leader, "primary");
  EXPECT_FALSE(unknown.has_backups || unknown.has_timelines || unknown.volatile_data);
}

TEST(Engines, OneThatStoresNothingRefusesAStorage) {
  const auto problems = [](const std::string& more) {
    return LoadConfigText("cluster: demo\nname: a\nengine: fake\nelection: {path: /run/demo}\n" + more,
                          "m.yaml", {}, nullptr)
        .Problems();
  };
  EXPECT_EQ(problems(""), "");
  for (const char* storage : {"backup: {url: 'file:///b'}", "restore: {cluster: old, url: 'file:///b'}"})
    EXPECT_THAT(problems(storage), ::testing::HasSubstr("needs an engine with backups"));
}

}  // namespace
}  // namespace mainstay::agent
