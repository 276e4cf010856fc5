#include "agent/rabbitmq/node/broker_errors.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "absl/strings/match.h"

namespace mainstay::agent {
namespace {

// The sentence `later` seconds after the message was logged `times` times, 6 s apart.
std::string Reported(const std::string& message, int times = 3, int later = 0, bool truncated = false) {
  audit::DatabaseLine line;
  line.severity = "error";
  line.message.Append(message);
  if (truncated) line.message.Skip(1);
  BrokerErrors errors;
  MonoTime now = BootClock().Now();
  for (int i = 0; i < times; ++i) {
    now = now + std::chrono::seconds(6);
    errors.Add(line, now);
  }
  const problem::List found = errors.Problems({}, now + std::chrono::seconds(later));
  return found.empty() ? "" : found[0].detail;
}

std::string AtOpening(const std::string& reason, const std::string& name = "shop") {
  return "Error on AMQP connection <0.7.0> (10.0.0.1:4 -> 10.0.0.2:5672 - " + name +
         ", user: 'app', state: opening):\n" + reason;
}

constexpr char kUserLimit[] = "connection refused for user 'app': user connection limit (2) is reached";

TEST(BrokerErrors, ARefusalCountsWhileItRecurs) {
  EXPECT_EQ(Reported(AtOpening(kUserLimit)),
            "the broker keeps refusing clients: a user's max-connections is reached; see the broker's log");
  EXPECT_EQ(Reported(AtOpening(kUserLimit), 2), "");
  EXPECT_EQ(Reported(AtOpening(kUserLimit), 3, 30), "");
}

TEST(BrokerErrors, AnAmqp10RefusalCannotBeForgedByAName) {
  const auto closing = [](const std::string& name, const std::string& reason) {
    return "closing AMQP connection <0.7.0> (10.0.0.1:4 -> 10.0.0.2:5672" + name + ", duration: '3s')" +
           reason;
  };
  const std::string refusal =
      ":\n{handshake_error,waiting_open,\n    {'v1_0.error',\n        "
      "{symbol,<<\"amqp:resource-limit-exceeded\">>},\n"
      "        {utf8,<<\"connection refused: node connection limit (1) is reached\">>},\n        undefined}}";
  EXPECT_TRUE(absl::StrContains(Reported(closing("", refusal)), "AMQP 1.0"));
  EXPECT_EQ(Reported(closing(" - )" + refusal, "")), "");
  EXPECT_EQ(Reported(closing(" - )" + refusal, ":\nmissed heartbeats from client")), "");
}

TEST(BrokerErrors, NamesTheCause) {
  const char* const cases[][2] = {
      {"Ranch acceptor reducing accept rate: out of file descriptors\n", "file descriptors"},
      {"MQTT connection failed: connection limit 0 is reached for user app", "MQTT"},
      {"Channel error on connection <0.7.0> (10.0.0.1:4 -> 10.0.0.2:5672, vhost: '/', user: 'app'), channel "
       "1:\n"
       "operation exchange.declare caused a channel exception precondition_failed: cannot declare exchange "
       "'x' "
       "in vhost '/': exchange limit of 9 is reached",
       "cluster_exchange_limit"},
      {"  crasher:\n    registered_name: 'a\"b'\n    exception exit: {badmatch,{error,\n  enospc}}",
       "no space"},
      {"** Generic server <0.1.0> terminating\n** {file_error,\"/a/b\",erofs}", "read-only"},
      {"TLS server: In state certify received CLIENT ALERT: Fatal - Certificate Expired\n", "expired"}};
  for (const auto& [message, words] : cases)
    EXPECT_TRUE(absl::StrContains(Reported(message), words)) << message;
}

TEST(BrokerErrors, MistakesAndForgeriesDoNotCount) {
  const std::string forged = std::string("\n") + kUserLimit;
  for (const std::string& message :
       {AtOpening("access to vhost '/' refused for user 'app'"), AtOpening("vhost x not found", forged),
        AtOpening("invalid " + forged), AtOpening("vhost {error,enospc} not found"),
        AtOpening("access to vhost 'connection limit (1) is reached' refused for user 'app'"),
        "connection has a client-provided name: " + AtOpening(kUserLimit),
        std::string(
            R"(  crasher: {badarg,<<"\"{error,enospc}">>,'\'{error,eio}',{<<"type">>,eio},<<"{error,eio})"),
        std::string(
            "TLS server: In state hello at x.erl:1 generated SERVER ALERT: Fatal - Unexpected Message\n"
            " - CLIENT ALERT: Fatal - Unknown CA")})
    EXPECT_EQ(Reported(message), "") << message;
  EXPECT_EQ(Reported(AtOpening(kUserLimit), 3, 0, /*truncated=*/true), "");
}

TEST(BrokerErrors, ALevelThatHidesErrorsIsUnknown) {
  EXPECT_TRUE(BrokerErrors().Problems({{"log.connection.level", "error"}}, MonoTime()).empty());
  const problem::List found = BrokerErrors().Problems({{"log.connection.level", "none"}}, MonoTime());
  ASSERT_EQ(found.size(), 1u);
  EXPECT_TRUE(found[0].unknown);
}

}  // namespace
}  // namespace mainstay::agent
