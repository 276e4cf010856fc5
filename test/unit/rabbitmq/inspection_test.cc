// From a node's answer to the warnings about it, and to its readiness.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/rabbitmq/control/upgrade_check.h"
#include "lib/rabbitmq/probe/inspection_notes.h"
#include "test/unit/rabbitmq/term_text.h"

namespace mainstay::rabbitmq {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

constexpr char kSoundNode[] =
    "{[],false,false,[],[{5672,running,6,7},{15692,running,9,infinity}],"
    "[{kernel,[]},{rabbit,[]},{rabbitmq_prometheus,[kernel,rabbit,rabbitmq_web_dispatch]},"
    "{rabbitmq_web_dispatch,[rabbit]}],{1000,1000},{50,50},30,65536,false}";

Inspection SoundNode() { return ParseInspection(T(kSoundNode)).value(); }
std::vector<std::string> NotesOn(const Inspection& found) {
  return InspectionNotes(found, {"rabbitmq_prometheus"});
}

TEST(Inspection, ASoundNodeHasNoWarning) {
  EXPECT_THAT(NotesOn(SoundNode()), IsEmpty());
  EXPECT_EQ(WhyVhostsKeepClientsAway(SoundNode(), "_probe"), "");
}

TEST(Inspection, AnAnswerOfAnotherShapeIsNeverSound) {
  const erlang::Term sound = T(kSoundNode);
  for (size_t i = 0; i < sound.items().size(); ++i) {
    for (const char* wrong : {"unknown", "[{a}]"}) {
      std::vector<erlang::Term> parts = sound.items();
      parts[i] = T(wrong);
      EXPECT_TRUE(absl::IsDataLoss(ParseInspection(erlang::Term::Tuple(parts)).status())) << i << wrong;
    }
  }
}

TEST(Inspection, WhatTurnsClientsAwayIsNamedWithItsRemedy) {
  const auto found = ParseInspection(
      T("{[<<\"/\">>],true,false,[{<<\"shop\">>,5}],[{5672,running,7,7},{1883,suspended,0,infinity}],"
        "[{rabbitmq_prometheus,[rabbit]}],{1000,1000},{50,50},30,65536,false}"));
  ASSERT_TRUE(found.ok()) << found.status();
  EXPECT_THAT(NotesOn(*found),
              ElementsAre(AllOf(HasSubstr("virtual host '/' is down"), HasSubstr("restart_vhost -p '/'")),
                          AllOf(HasSubstr("'shop' (5)"), HasSubstr("set_vhost_limits")),
                          HasSubstr("port 5672 has reached its limit of 7"),
                          AllOf(HasSubstr("port 1883"), HasSubstr("resume_listeners"))));
}

TEST(Inspection, ErlangsPortsAreNamedBeforeTheyRunOut) {
  Inspection found = SoundNode();
  found.ports = 60000;
  EXPECT_THAT(NotesOn(found),
              ElementsAre(AllOf(HasSubstr("60000 of Erlang's 65536"), HasSubstr("ERL_MAX_PORTS"))));
}

TEST(UpgradeFacts, AnAnswerOfAnotherShapeIsNeverSound) {
  const std::vector<erlang::Term> sound = {T("[b,a]"), T("true"), T("2"), T("false"), T("3")};
  EXPECT_EQ(ParseUpgradeFacts(erlang::Term::Tuple(sound)).value(),
            (UpgradeFacts{{"a", "b"}, true, 2, false, 3}));
  for (size_t i = 0; i < sound.size(); ++i) {
    std::vector<erlang::Term> parts = sound;
    parts[i] = T("unknown");
    EXPECT_TRUE(absl::IsDataLoss(ParseUpgradeFacts(erlang::Term::Tuple(parts)).status())) << i;
  }
}

TEST(Inspection, WhatTheNextStartUndoesIsNamed) {
  Inspection found = SoundNode();
  found.applications["rabbitmq_web_stomp"] = {"rabbit", "rabbitmq_stomp", "rabbitmq_web_dispatch"};
  found.applications["rabbitmq_stomp"] = {"rabbit"};
  found.memory.running = 1;
  found.disk.running = 2;
  EXPECT_THAT(InspectionNotes(found, {"rabbitmq_prometheus", "rabbitmq_shovel"}),
              ElementsAre(AllOf(HasSubstr("rabbitmq_web_stomp runs"), Not(HasSubstr("rabbitmq_stomp"))),
                          HasSubstr("rabbitmq_shovel does not run"),
                          HasSubstr("vm_memory_high_watermark is 1 bytes now, but was 1000"),
                          HasSubstr("disk_free_limit is 2 bytes")));
}

TEST(Inspection, AVirtualHostThatIsDownNeverTakesTheLastMemberFromTheOthers) {
  Inspection found = SoundNode();
  found.vhosts_down = {"_probe"};
  EXPECT_EQ(WhyVhostsKeepClientsAway(found, "_probe"), "");
  found.vhosts_down = {"shop"};
  EXPECT_THAT(WhyVhostsKeepClientsAway(found, "_probe"), HasSubstr("'shop'")) << "it serves nobody";
  found.serves_other_vhosts = true;
  EXPECT_EQ(WhyVhostsKeepClientsAway(found, "_probe"), "");
  found.peer_serves_all = true;
  EXPECT_THAT(WhyVhostsKeepClientsAway(found, "_probe"), HasSubstr("'shop'"));
}

}  // namespace
}  // namespace mainstay::rabbitmq
