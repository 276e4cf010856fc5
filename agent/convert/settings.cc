#include "agent/convert/settings.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "agent/convert/postgres.h"
#include "agent/convert/sources.h"
#include "agent/convert/words.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/redis/conf/conf.h"
#include "lib/rabbitmq/conf/conf.h"

namespace mainstay::convert {
namespace {

constexpr char kPostgresRules[] = R"(
logging_collector log_destination log_directory log_filename log_file_mode log_rotation_* log_truncate_on_rotation
  | differs | there are no log files: the agent writes the server's log to its output
ssl ssl_*_file | no | it names files of the old pods; TLS is switched on by postgresql.serverTlsSecret
archive_mode archive_command archive_library restore_command | no | the agent archives WAL itself, to backup.url
)";
constexpr char kRedisRules[] = R"(
min-replicas-to-write min-slaves-to-write | number 0 15 | redis.minReplicas
requirepass masterauth | differs | the password is not copied; see redis.users.default.existingSecret
loadmodule | no | it names a file of the old image; redis.modules loads those of upstream's
tls-port tls-*-file tls-*-dir | no | it names ports and files of the old pods; see redis.tls
)";
constexpr char kSpiloLibraries[] = "bg_mon pgextwlist pg_auth_mon set_user";
constexpr char kCommunityPlugins[] = "rabbitmq_delayed_message_exchange rabbitmq_message_*";
constexpr char kContribLibraries[] = "pg_stat_statements auto_explain pg_prewarm auth_delay passwordcheck";

// Makes a list of a text, so that each of its pieces gets a verdict. Comments are left out.
void SplitText(Field field, View separators) {
  Node* const node = field.node();
  if (!node->IsScalar()) return;
  for (const std::string& piece : Words(std::exchange(node->text, ""), separators)) {
    const View bare = absl::StripAsciiWhitespace(piece);
    if (bare.empty() || bare[0] == '#') continue;
    node->Append({.kind = Node::Kind::kString, .text = std::string(bare), .line = node->line});
  }
  SetPaths(node, std::string(node->path));
}

std::string BareRedisValue(View text) {
  const bool quoted = text.size() > 1 && (text[0] == '"' || text[0] == '\'') && text.back() == text[0];
  return std::string(quoted ? text.substr(1, text.size() - 2) : text);
}

// The position of the quote that ends the text's first one, or beyond the text.
size_t ClosingQuote(View text) {
  size_t end = 1;
  while (end < text.size() && (text[end] != '\'' || text.substr(end, 2) == "''"))
    end += text[end] == '\'' || text[end] == '\\' ? 2 : 1;
  return end;
}

std::string BarePostgresqlValue(View text) {
  if (!absl::StartsWith(text, "'"))
    return std::string(absl::StripAsciiWhitespace(text.substr(0, text.find('#'))));
  return absl::StrReplaceAll(text.substr(1, ClosingQuote(text) - 1),
                             {{"''", "'"}, {"\\'", "'"}, {"\\\\", "\\"}});
}

// RabbitMQ's own reader gets the quotes, which protect a # in the value.
std::string BareRabbitmqValue(View text) {
  return absl::StartsWith(text, "'") ? std::string(text.substr(0, ClosingQuote(text) + 1))
                                     : BarePostgresqlValue(text);
}

// Makes a map of a list of lines. It may have a key twice.
void SplitLines(Conversion* c, Node* list) {
  const Dialect& dialect = *c->chart->dialect;
  for (Node& item : list->items) {
    if (!item.IsScalar()) c->Wrong(Field(&item), "a string");
    const std::string line(absl::StripAsciiWhitespace(item.text));
    const size_t end = line.find_first_of(dialect.has_equals ? " \t=" : " \t");
    // A word alone is not shown: it may be the rest of a password.
    if (end == std::string::npos || !ConsistsOf(line.substr(0, end), "_-.$")) {
      if (!c->IsTemplate(Field(&item))) Refuse(Field(&item), "it is not a name and a value");
      continue;
    }
    item.key = dialect.keeps_case ? line.substr(0, end) : absl::AsciiStrToLower(line.substr(0, end));
    item.path = absl::StrCat(list->path, ".", item.key);
    View rest = absl::StripAsciiWhitespace(View(line).substr(end));
    if (dialect.has_equals && absl::ConsumePrefix(&rest, "=")) rest = absl::StripAsciiWhitespace(rest);
    item.text = dialect.bare_value(rest);
    item.kind = Node::Kind::kString;
  }
  list->kind = Node::Kind::kMap;
}

std::string WhyNotRabbitmq(const std::string& name, const std::string& value) {
  if (!ConsistsOf(name, "_-.$") || name[0] < 'a') return "the chart takes no setting of such a name";
  if (IsOneOf(name,
              "load_definitions management.load_definitions definitions.import_backend definitions.local.*"))
    return "name the Secret with the definitions in rabbitmq.definitionsSecret";
  if (IsOneOf(name, "default_user default_users.* default_vhost default_permissions.* default_user_tags.*"))
    return "the default user is an administrator of /; declare other users and vhosts in rabbitmq.topology";
  if (IsOneOf(name, "*_pass *.password *_password *_secret"))
    return "it is a password; add it to rabbitmq.parameters only if it may stand in a ConfigMap";
  if (IsOneOf(name, "prometheus.ssl.*")) return "the agent serves the metrics; see mainstay.http.tls";
  if (absl::StartsWith(value, "/opt/bitnami/") || absl::StartsWith(value, "/etc/rabbitmq-tls/"))
    return "it names a file of the old pods; see rabbitmq.tls";
  const auto problem = rabbitmq::CheckParameter(name, value);
  return problem.what.empty() ? "" : "it " + problem.what;
}

std::string WhyNotRedis(const std::string& name, const std::string& value) {
  if (!ConsistsOf(name, "_-") || name[0] < 'a') return "the chart takes no parameter of such a name";
  const auto problem = engine::redis::CheckParameter(name, value);
  return problem.what.empty() ? "" : "it " + problem.what;
}

std::string WhyNotPostgresql(const std::string& name, const std::string& value) {
  if (!ConsistsOf(name, "_.") || name[0] == '.') return "it is not a valid parameter name";
  if (IsOneOf(name, "bg_mon.* extwlist.*")) return "only Spilo's image has its library";
  const auto problem = engine::postgres::CheckParameter(name, value);
  if (problem.what.empty()) return "";
  return absl::StrCat("it ", problem.what, problem.remedy == "remove it" ? "" : "; " + problem.remedy);
}

std::string ParametersOf(const Conversion& c) { return absl::StrCat(c.chart->name, ".parameters"); }

// `before`: what the value adds to. With a `note` it counts as changed.
void TakeParameter(Conversion* c, Field entry, std::string (*why_not)(const std::string&, const std::string&),
                   View before = "", View note = "") {
  const std::string name = entry.key(), target = ParametersOf(*c);
  std::string value = entry.text();
  if (!entry.node()->IsScalar()) return c->Wrong(entry, "a single value");
  // Helm reads 100.0 as 100, too.
  if (entry.node()->kind == Node::Kind::kPlain && absl::EndsWith(value, ".0") && Amount(value) >= 0)
    value.resize(value.size() - 2);
  if (const std::string why = why_not(name, value); !why.empty()) return Reject(entry, why);
  if (!before.empty() && !value.empty()) value = absl::StrCat(before, " ", value);
  c->values.At(target).Put(name, Node::String(value));
  if (!note.empty()) Change(entry, absl::StrCat(target, "; ", note));
  Accept(entry, entry.IsDefault() ? absl::StrCat(target, ".", name, " = \"", value, "\"") : target);
}

void TakePostgresqlParameter(Conversion* c, Field entry) {
  if (entry.key() == "shared_preload_libraries" && entry.node()->IsScalar()) return TakeLibraries(c, entry);
  TakeParameter(c, entry, WhyNotPostgresql);
}

void TakeRedisParameter(Conversion* c, Field entry) {
  if (const std::vector<std::string> words = Words(entry.text(), " \t\"'");
      entry.key() == "rename-command" && !words.empty() && ForbidCommand(c, words[0]))
    return Change(entry, "redis.users.default.rules forbid the command; it gets no other name");
  // In redis.conf these two add up, and `save ""` forgets those before. Spotahome's lines are CONFIG SET.
  const bool adds =
      entry.key() == "client-output-buffer-limit" || (entry.key() == "save" && c->has_templates);
  TakeParameter(c, entry, WhyNotRedis, adds ? c->Value(ParametersOf(*c)).Key(entry.key()).text() : "");
}

void TakeRabbitmqParameter(Conversion* c, Field entry) {
  if (entry.key() == "default_pass")
    return Change(entry,
                  "a new password is generated; to keep this one, see rabbitmq.defaultUser.existingSecret");
  if (entry.key() == "default_user" && TakeBrokerUser(c, entry)) return;
  const bool logs_in = IsOneOf(entry.key(), "auth_mechanisms.* auth_backends.*");
  TakeParameter(
      c, entry, WhyNotRabbitmq, "",
      logs_in ? "keep PLAIN and internal among them, because the agent's probe logs in that way" : "");
}

void TakeHbaLine(Conversion* c, Field line) {
  const std::string text = line.text();
  std::vector<std::string> words = Words(text.substr(0, text.find(" #")));
  const auto has = [&](View patterns) {
    return std::any_of(words.begin() + 3, words.end(), [&](const auto& w) { return IsOneOf(w, patterns); });
  };
  if (words.size() < 4 || !IsOneOf(words[0], "local host hostssl hostnossl hostgssenc hostnogssenc"))
    return Refuse(line, "it is not a rule of pg_hba.conf");
  // Without the rule, a later one would admit its clients by their password alone.
  const auto refuse = [&](View why) {
    const bool has_mask = words.size() > 5 && words[4].find_first_of(".:") != std::string::npos;
    const size_t method = has_mask ? 5 : 4;
    if (words[0] == "local" || words.size() <= method ||
        (IsOneOf(words[method], "trust password md5 scram-sha-256") && !has("clientcert=*")))
      return Refuse(line, why);
    if (absl::StartsWith(words[3], "${")) words[3] = "all";
    words.resize(method);
    const std::string reject = absl::StrJoin(words, " ") + " reject";
    if (!engine::postgres::CheckHbaLine(reject).what.empty()) return Refuse(line, why);
    c->values.At("postgresql.hba").Append(Node::String(reject));
    Refuse(line, absl::StrCat(why, "; postgresql.hba rejects these clients instead"));
  };
  if (has("pam map=* ${*"))
    return refuse("it needs PAM, a map of user names or a pod selector of the operator");
  if (has("cert clientcert=*") && !c->Value("postgresql.parameters.ssl_ca_file"))
    return refuse("the server has no CA for the clients' certificates; set ssl_ca_file, then add it");
  std::string note;
  if (words[0] != "local" && words.back() == "trust") {
    words.back() = "scram-sha-256";
    note += "; scram-sha-256 instead of trust: the network needs a password";
  }
  const std::string rule =
      note.empty() ? std::string(absl::StripAsciiWhitespace(text)) : absl::StrJoin(words, " ");
  if (const auto problem = engine::postgres::CheckHbaLine(rule); !problem.what.empty())
    return refuse("it " + problem.what);
  // Without TLS such a rule would lock its clients out.
  if (words[0] == "hostssl" || (words[0] == "hostnossl" && has("reject"))) ProvideCertificate(c);
  c->values.At("postgresql.hba").Append(Node::String(rule));
  Settle(line, note.empty() ? Verdict::kTaken : Verdict::kChanged, "postgresql.hba" + note);
}

}  // namespace

constexpr Dialect kPostgresqlDialect = {
    .rules = kPostgresRules, .bare_value = BarePostgresqlValue, .take = TakePostgresqlParameter};
constexpr Dialect kRedisDialect = {
    .rules = kRedisRules, .has_equals = false, .bare_value = BareRedisValue, .take = TakeRedisParameter};
constexpr Dialect kRabbitmqDialect = {
    .keeps_case = true, .bare_value = BareRabbitmqValue, .take = TakeRabbitmqParameter};

bool TakeBrokerUser(Conversion* c, Field name) {
  const std::string text = name.text();
  if (!IsOpen(name) || c->IsTemplate(name)) return false;
  if (!ConsistsOf(text, "_.-") || text.size() > 63 || IsOneOf(text, "mainstay .* -*")) {
    Refuse(name, "rabbitmq.defaultUser.name cannot be this name");
    return false;
  }
  // RabbitMQ admits a user of this name only from loopback.
  if (text == "guest") DefaultParameter(c, "loopback_users.guest", "false");
  return c->Take(name, "text", "rabbitmq.defaultUser.name");
}

void TakeParameters(Conversion* c, Field parameters) {
  if (!IsOpen(parameters)) return;
  if (c->has_templates && absl::StrContains(parameters.text(), "{{-") && c->IsTemplate(parameters)) return;
  SplitText(parameters, "\n");
  if (parameters.IsList()) SplitLines(c, parameters.node());
  c->requirepass = c->requirepass || parameters.Key("requirepass");
  c->Apply(parameters, c->chart->dialect->rules);
  for (const Field entry : parameters.Entries()) {
    if (entry.node()->verdict != Verdict::kOpen || entry.node()->kind == Node::Kind::kNull ||
        c->IsTemplate(entry))
      continue;
    c->chart->dialect->take(c, entry);
  }
}

void DefaultParameter(Conversion* c, View name, View value) {
  const std::string target = ParametersOf(*c);
  if (c->Value(target).Key(name).node() != nullptr) return;
  c->values.At(target).Put(name, Node::String(value));
  c->Remark(Verdict::kDefault, name, absl::StrCat(target, ".", name, " = \"", value, "\""));
}

// Not written out: all members hold the same data, so their limits would kill them in the same second.
void RemarkOnMaxmemory(Conversion* c) {
  if (c->Value("redis.parameters").Key("maxmemory").node() != nullptr) return;
  c->Remark(
      Verdict::kChanged, "maxmemory",
      "there was none; it now follows from the memory limit, and a full server refuses writes instead of "
      "being killed");
}

void TakeHba(Conversion* c, Field lines, bool complete) {
  if (!IsOpen(lines)) return;
  const bool unread = c->IsTemplate(lines);
  if (!unread) SplitText(lines, "\n");
  if (lines.IsMap()) c->Wrong(lines, "a list");
  for (const Field line : lines.Elements()) {
    if (!unread) TakeHbaLine(c, line);
  }
  // Also if no line was taken: the chart's own last rule would admit everybody with a password, without TLS.
  if (!complete || (!unread && lines.Elements().empty())) return;
  const std::vector<Field> rules = c->Value("postgresql.hba").Elements();
  if (std::all_of(rules.begin(), rules.end(),
                  [](Field rule) { return absl::EndsWith(rule.text(), " reject"); }))
    c->Step("Add rules for your clients to postgresql.hba: none could be taken, so it rejects everybody.");
  c->values.At("postgresql.hba").Append(Node::String("host all all all reject"));
  c->Remark(Verdict::kDefault, "pg_hba",
            "postgresql.hba ends with a reject, since these lines were all there were");
}

void RejectOtherClients(Conversion* c, Field field, View why) {
  AddOnce(&c->values.At("postgresql.hba"), "host all all all reject");
  Reject(field, absl::StrCat(why, "; postgresql.hba rejects its clients"));
  c->Step(
      "Replace the last line of postgresql.hba with the rules for your clients; until then it rejects them.");
}

void TakeLibraries(Conversion* c, Field libraries) {
  if (!IsOpen(libraries) || c->IsTemplate(libraries)) return;
  constexpr char kTarget[] = "postgresql.parameters.shared_preload_libraries";
  SplitText(libraries, ", ");
  for (const Field library : libraries.Elements()) {
    const std::string name = library.text(), before = c->Value(kTarget).text();
    if (!ConsistsOf(name, "_-.$/")) {
      Refuse(library, "it is not the name of a library");
    } else if (IsOneOf(name, kSpiloLibraries) || (!IsOneOf(name, kContribLibraries) && !c->HasOwnImage())) {
      Refuse(library, "upstream's image lacks this library, and the server would not start");
    } else {
      const bool known = absl::StrContains("," + before + ",", "," + name + ",");
      c->Write(library, kTarget, Node::String(known ? before : before.empty() ? name : before + "," + name));
    }
  }
}

void TakePlugins(Conversion* c, Field plugins) {
  if (!IsOpen(plugins) || c->IsTemplate(plugins)) return;
  constexpr char kTarget[] = "rabbitmq.additionalPlugins";
  SplitText(plugins, ", \n");
  if (plugins.IsMap()) c->Wrong(plugins, "a list");
  for (const Field plugin : plugins.Elements()) {
    const std::string name = plugin.text();
    const std::vector<Field> have = c->Value(kTarget).Elements();
    const bool own_port =
        IsOneOf(name, "rabbitmq_mqtt rabbitmq_stomp rabbitmq_stream rabbitmq_web_mqtt rabbitmq_web_stomp");
    if (IsOneOf(name, "rabbitmq_peer_discovery_*")) {
      Skip(plugin, "the agents form the cluster");
    } else if (!rabbitmq::CheckPlugin(name).what.empty() || name.size() > 100 || have.size() >= 100) {
      Refuse(plugin, "it is not the name of a plugin");
    } else if (IsOneOf(name, kCommunityPlugins) && !c->HasOwnImage()) {
      Refuse(plugin, "upstream's image lacks this plugin; name an image that has it, then add it");
    } else if (own_port && c->Value("rabbitmq.tls.disableNonTLSListeners").IsTrue()) {
      Refuse(plugin, "it would listen in plain text, which disableNonTLSListeners forbids");
    } else {
      if (std::none_of(have.begin(), have.end(), [&](Field f) { return f.text() == name; }))
        c->values.At(kTarget).Append(Node::String(name));
      if (IsOneOf(name, kCommunityPlugins))
        Change(plugin,
               absl::StrCat(kTarget, "; RabbitMQ does not bring it, so check that the image itself has it"));
      Accept(plugin, plugin.IsDefault() ? absl::StrCat(kTarget, " has ", name) : kTarget);
    }
  }
}

}  // namespace mainstay::convert
