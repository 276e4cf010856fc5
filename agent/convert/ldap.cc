#include "agent/convert/ldap.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "agent/convert/settings.h"
#include "agent/convert/words.h"
#include "lib/engine/postgres/conf/conf.h"

namespace mainstay::convert {
namespace {

// An option of pg_hba.conf, and the sources' keys for it. The password for a search has none: it would stand in a ConfigMap.
constexpr char kLdapOptions[] = R"(
ldapurl uri url
ldapserver server
ldapport port
ldapscheme scheme
ldapprefix prefix
ldapsuffix suffix
ldapbasedn basedn baseDN
ldapbinddn binddn bindDN
ldapsearchattribute searchAttribute search_attr
ldapsearchfilter searchFilter search_filter
)";

// Returns false if the section has something that no option says.
bool AddLdapOptions(Field section, std::string* rule) {
  const std::vector<std::string> rows = Words(kLdapOptions, "\n");
  for (const Field field : section.Entries()) {
    const std::string key = field.key(), text = field.text();
    if (!IsOpen(field) || (key == "enabled" && field.IsTrue())) continue;
    if (key == "tls") {
      const Field on = field.Entries().size() == 1 ? field["enabled"] : field;
      if (on.IsFalse() || on.text() == "0") continue;
      if (!on.IsTrue() && on.text() != "1") return false;
      *rule += " ldaptls=1";
    } else if (IsOneOf(key, "bindAsAuth bindSearchAuth") && field.IsMap()) {
      if (!AddLdapOptions(field, rule)) return false;
    } else {
      const auto row = std::find_if(rows.begin(), rows.end(), [&](View keys) { return IsOneOf(key, keys); });
      if (row == rows.end() || text.empty() || text.find_first_of("\"{") != std::string::npos) return false;
      absl::StrAppend(rule, " ", Words(*row)[0], "=\"", text, "\"");
    }
  }
  return true;
}

// PostgreSQL refuses the whole file for a rule without a server, or with none or both of its two modes.
bool IsCompleteLdapRule(const std::string& rule) {
  const auto has = [&](View option) { return absl::StrContains(rule, absl::StrCat(" ldap", option)); };
  if (has("url=")) return true;
  if (!has("server=") || (has("searchattribute=") && has("searchfilter="))) return false;
  if (has("prefix=") || has("suffix=")) return !has("basedn=") && !has("binddn=") && !has("search");
  return has("basedn=");
}

}  // namespace

void TakeLdap(Conversion* c, Field ldap) {
  if (!IsOpen(ldap)) return;
  std::string rule = "host all all all ldap";
  if (!AddLdapOptions(ldap, &rule) || !IsCompleteLdapRule(rule) ||
      !engine::postgres::CheckHbaLine(rule).what.empty())
    return RejectOtherClients(c, ldap,
                              "it has a password, a template, or fields that make no rule of pg_hba.conf");
  c->values.At("postgresql.hba").Append(Node::String(rule));
  Accept(ldap, "postgresql.hba");
}

}  // namespace mainstay::convert
