#include "lib/base/secrets.h"

#include <gtest/gtest.h>

#include "lib/base/refused_setting.h"

namespace mainstay {
namespace {

TEST(Secrets, AreKnownByTheirNames) {
  for (const char* name :
       {"requirepass", "app.password", "auth_ldap.dn_lookup_bind.password", "x.API_KEY", "masterauth",
        "primary_conninfo", "cluster_formation.aws.secret_key", "secrets.one"})
    EXPECT_TRUE(IsSecretName(name)) << name;
  for (const char* name : {"work_mem", "ssl_key_file", "password_encryption", "ssl_options.keyfile",
                           "notify-keyspace-events", "tls-key-file", "tcp-keepalive"})
    EXPECT_FALSE(IsSecretName(name)) << name;
}

TEST(Secrets, AServersWordsDoNotRepeatThem) {
  const std::map<std::string, std::string> settings = {
      {"app.password", "ge'heim wort"}, {"app.pwd", "on"}, {"work_mem", "64MB"}};
  EXPECT_EQ(WithoutSecrets("invalid \"app.password\": \"ge'heim wort\" of 64MB", settings),
            "invalid \"app.password\": \"***\" of 64MB");
  EXPECT_EQ(WithoutSecrets("invalid: 'ge''heim wort'", settings), "invalid: 'ge''*** ***'");
  EXPECT_EQ(WithoutSecrets("it is invalid: ge'heim w...", settings), "it is invalid: ***");
  EXPECT_EQ(WithoutSecrets("connection: 'on'", settings), "connection: ***");
}

TEST(Secrets, OfARefusedSetting) {
  std::map<std::string, std::string> active = {{"app.password", "geheim2"}};
  const std::map<std::string, std::string> former = {{"app.password", "geheim1"}};
  EXPECT_EQ(
      Replace({"postgresql", "PostgreSQL", "app.password", "not \"geheim2\""}, &former, &active),
      "postgresql.parameters.app.password = '***' is refused by PostgreSQL (not \"***\"). '***' stays in "
      "force until it is corrected");
  EXPECT_EQ(active["app.password"], "geheim1");
}

TEST(WithoutSecrets, HidesAllOfASecretThatBeginsWithAnother) {
  EXPECT_EQ(WithoutSecrets("bad value hunter2-and-more here",
                           {{"a_pass", "hunter2"}, {"b_pass", "hunter2-and-more"}}),
            "bad value *** here");
}

}  // namespace
}  // namespace mainstay
