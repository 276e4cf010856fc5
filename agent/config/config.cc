#include "agent/config/config.h"

#include <algorithm>
#include <cctype>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "agent/config/check.h"
#include "agent/config/config_warnings.h"
#include "agent/config/postgres_bin_dir.h"
#include "agent/config/schema.h"
#include "agent/config/section.h"
#include "agent/config/shared.h"
#include "mainstay/v1/config.pb.h"

namespace mainstay::agent {
namespace {

using schema::Trace;

constexpr char kPrefix[] = "MAINSTAY_";
// Mainstay's variables that are not settings.
constexpr const char* kOtherVariables[] = {"MAINSTAY_ADDRESS", "MAINSTAY_CONFIG", "MAINSTAY_COORDINATOR"};

std::string Variable(const std::string& path) {
  return kPrefix + absl::AsciiStrToUpper(absl::StrReplaceAll(path, {{".", "_"}}));
}

constexpr PresetValue kFastPresets[] = {
    {"election.lease", "3s"},          {"election.validity", "2s"},         {"election.fence", "900ms"},
    {"election.renew", "500ms"},       {"election.suspicion", "1s"},        {"election.heartbeat", "250ms"},
    {"election.freeze_wait", "500ms"}, {"election.sync_patience", "500ms"}, {"probe.interval", "250ms"},
    {"probe.timeout", "500ms"},        {"probe.hung_after", "2s"}};

// Applies the presets to the settings that were not set explicitly.
void ApplyList(absl::Span<const PresetValue> list, const std::string& name, v1::AgentConfig* message,
               Trace* trace) {
  for (const auto& [path, value] : list) {
    const auto it = trace->origin.find(path);
    if (it == trace->origin.end() || it->second == "default") {
      schema::SetPath(message, path, value, {.name = name}, trace);
    }
  }
}

// Applies the timings of the profile and the engine to the settings that were not set explicitly.
void ApplyProfile(v1::AgentConfig* message, Trace* trace) {
  const EngineSection& section = SectionOf(EngineOf(*message));
  if (message->profile() != v1::AgentConfig::PROFILE_FAST) {
    ApplyList(section.presets, std::string(section.name), message, trace);
  } else if (section.fast_presets.empty()) {
    ApplyList(kFastPresets, "profile fast", message, trace);
  } else {
    ApplyList(section.fast_presets, absl::StrCat("profile fast of ", section.name), message, trace);
  }
  // Who has raised the suspicion time wants to sit out longer silences, also those of the whole node.
  if (ToDuration(message->election().suspicion()) > election::Settings().suspicion)
    ApplyList({{"election.dead_node", "0s"}}, "a raised election.suspicion", message, trace);
}

void ApplyEnvironment(v1::AgentConfig* message, const char* const* environment, Trace* trace,
                      std::vector<std::string>* warnings) {
  if (environment == nullptr) return;
  std::map<std::string, std::string> paths;  // variable -> path
  std::vector<std::string> variables;
  std::vector<std::pair<std::string, std::string>> maps;
  schema::ForEachField(v1::AgentConfig::descriptor(),
                       [&](const std::string& path, const schema::FieldDescriptor* field) {
                         paths[Variable(path)] = path;
                         variables.push_back(Variable(path));
                         if (field->is_map()) maps.emplace_back(Variable(path) + "_", path + ".");
                       });
  for (; *environment != nullptr; ++environment) {
    const std::pair<std::string, std::string> item =
        absl::StrSplit(absl::string_view(*environment), absl::MaxSplits('=', 1));
    const std::string& name = item.first;
    if (!absl::StartsWith(name, kPrefix)) continue;
    std::string path;
    if (const auto it = paths.find(name); it != paths.end()) path = it->second;
    for (const auto& [prefix, parent] : maps) {
      if (path.empty() && absl::StartsWith(name, prefix))
        path = parent + absl::AsciiStrToLower(name.substr(prefix.size()));
    }
    if (!path.empty()) {
      schema::SetPath(message, path, item.second, {.name = "environment " + name}, trace);
      continue;
    }
    // An unknown variable is not an error: Kubernetes adds its own, such as MAINSTAY_PG_SERVICE_HOST.
    const std::string near = schema::Nearest(name, variables);
    const bool ours =
        std::find(std::begin(kOtherVariables), std::end(kOtherVariables), name) != std::end(kOtherVariables);
    if (!ours && !near.empty())
      warnings->push_back(absl::StrCat("environment ", name, " is not a setting; did you mean ", near, "?"));
  }
}

void ApplyFlags(v1::AgentConfig* message, const ConfigSource& source, Trace* trace) {
  // --data-dir belongs to the section of the engine, which a later flag may name.
  v1::AgentConfig chosen;
  chosen.set_engine(message->engine());
  Trace unused;
  for (const auto& [path, value] : source.flags) {
    if (path == "engine") schema::SetPath(&chosen, path, value, {}, &unused);
  }
  for (const auto& [given, value] : source.flags) {
    const std::string path =
        given == "data_dir" ? absl::StrCat(SectionOf(EngineOf(chosen)).name, ".", given) : given;
    schema::SetPath(message, path, value, {.name = absl::StrCat("flag --set ", path)}, trace);
  }
}

// Shared settings override the file. Environment and flags override them, but may also say where they are, so
// those are first applied to a copy.
void ApplyShared(v1::AgentConfig* message, const ConfigSource& source, const char* const* environment,
                 Trace* trace) {
  if (source.shared) return ApplySharedSettings(*source.shared, message, trace);
  v1::AgentConfig whole = *message;
  Trace unused;
  std::vector<std::string> untold;
  ApplyEnvironment(&whole, environment, &unused, &untold);
  ApplyFlags(&whole, source, &unused);
  const std::string file = SharedSettingsFile(whole);
  const absl::StatusOr<std::string> text = ReadSharedSettings(file);
  if (text.ok()) return ApplySharedSettings(*text, message, trace);
  trace->problems.push_back({0, file, "", "", std::string(text.status().message()),
                             "correct it, or remove it to use only the members' own files"});
}

// `text` is the file's content or its read error; null if no file is configured.
LoadedConfig Load(const absl::StatusOr<std::string>* text, const std::string& name,
                  const ConfigSource& source, const char* const* environment) {
  auto message = std::make_shared<v1::AgentConfig>();
  Trace trace;
  trace.first_document_only = source.first_document_only;
  LoadedConfig out;
  schema::ApplyPresets(message.get(), &trace);
  if (text != nullptr && text->ok())
    schema::ReadYaml(message.get(), **text, {.name = name, .file = true}, &trace);
  if (text != nullptr && !text->ok())
    trace.problems.push_back({0, name, "", "", std::string(text->status().message()), ""});
  // If the file is missing or is not YAML, do not also report every setting that it lacks.
  const bool unread = std::any_of(trace.problems.begin(), trace.problems.end(),
                                  [](const auto& p) { return p.path.empty() && p.value.empty(); });
  ApplyShared(message.get(), source, environment, &trace);
  ApplyEnvironment(message.get(), environment, &trace, &out.warnings);
  ApplyFlags(message.get(), source, &trace);
  ApplyProfile(message.get(), &trace);
  const auto add = [&](const std::string& path, const std::string& value, const std::string& what,
                       const std::string& remedy) {
    // A value that failed to parse is already reported.
    for (const ConfigProblem& p : trace.problems) {
      if (p.path == path) return;
    }
    ConfigProblem problem{0, name, path, value, what, remedy};
    schema::Locate(trace, &problem);
    trace.problems.push_back(std::move(problem));
  };
  if (!unread) CheckConfig(*message, add);
  if (!trace.problems.empty() && text != nullptr && absl::StripAsciiWhitespace(text->value_or("?")).empty()) {
    const auto lacks = [&](const ConfigProblem& p) { return p.origin == name; };
    trace.problems.erase(std::remove_if(trace.problems.begin(), trace.problems.end(), lacks),
                         trace.problems.end());
    trace.problems.push_back({0, name, "", "", "the file is empty", "write its settings again"});
  }
  out.config = ConvertConfig(message);
  if (trace.origin["postgresql.bin_dir"] == "default")
    out.config.postgresql.bin_dir = FindPostgresBinDir(out.config.postgresql.bin_dir);
  for (std::string& doubt : ConfigWarnings(out.config)) out.warnings.push_back(std::move(doubt));
  const std::string timing = unread ? "" : election::CheckTiming(out.config.settings);
  for (absl::string_view line : absl::StrSplit(timing, '\n', absl::SkipEmpty())) {
    ConfigProblem problem{0, name, "election", "", std::string(line), ""};
    schema::Locate(trace, &problem);
    problem.path.clear();  // the message already names the settings
    trace.problems.push_back(std::move(problem));
  }
  out.problems = std::move(trace.problems);
  std::stable_sort(out.problems.begin(), out.problems.end(),
                   [](const ConfigProblem& a, const ConfigProblem& b) { return a.line < b.line; });
  out.origin = std::move(trace.origin);
  out.warnings.insert(out.warnings.end(), trace.warnings.begin(), trace.warnings.end());
  return out;
}

}  // namespace

std::string ConfigProblem::ToString() const {
  std::string out = origin.empty() ? "configuration" : origin;
  if (line > 0) absl::StrAppend(&out, ":", line);
  if (!path.empty()) absl::StrAppend(&out, ": ", path);
  if (!value.empty()) absl::StrAppend(&out, " = ", schema::QuoteYaml(ShownSetting(path, value)));
  // A lower-case message ("is unknown") continues the sentence after the value; any other gets a colon.
  absl::StrAppend(
      &out,
      path.empty() || message.empty() || !std::islower(static_cast<unsigned char>(message[0])) ? ": " : " ",
      message);
  if (!remedy.empty()) absl::StrAppend(&out, "; ", remedy);
  return out;
}

std::string LoadedConfig::Problems() const {
  std::string out;
  for (const ConfigProblem& p : problems) absl::StrAppend(&out, p.ToString(), "\n");
  return out;
}

LoadedConfig LoadConfigText(const std::string& text, const std::string& name, const ConfigSource& source,
                            const char* const* environment) {
  const absl::StatusOr<std::string> read = text;
  return Load(&read, name, source, environment);
}

LoadedConfig LoadConfig(const ConfigSource& source, const char* const* environment) {
  if (source.file.empty()) return Load(nullptr, "", source, environment);
  const absl::StatusOr<std::string> text = schema::ReadConfigFile(source.file);
  return Load(&text, source.file, source, environment);
}

bool ConfigChange::needs_restart() const {
  return std::any_of(items.begin(), items.end(), [](const Item& i) { return !i.reloadable; });
}

namespace {

// Says when a changed setting takes effect, as far as the agent can know.
const char* EffectOf(const ConfigChange::Item& item) {
  if (!item.reloadable) return " (needs a restart of the agent; the database keeps running)";
  if (absl::StartsWith(item.path, "rabbitmq.parameters.")) return " (for the next start of RabbitMQ)";
  const bool server = absl::StrContains(item.path, ".parameters.") || item.path == "postgresql.hba";
  return server ? " (given to the server)" : " (in effect)";
}

}  // namespace

std::string ConfigChange::ToString() const {
  std::string out;
  for (const Item& i : items) {
    const std::string before = ShownSetting(i.path, i.before), after = ShownSetting(i.path, i.after);
    absl::StrAppend(&out, i.path, ": ", before.empty() ? "\"\"" : before, " -> ",
                    after.empty() ? "\"\"" : after, EffectOf(i), "\n");
  }
  return out;
}

ConfigChange Compare(const Config& before, const Config& after) {
  ConfigChange change;
  if (!before.message || !after.message) return change;
  std::map<std::string, schema::Leaf> old_leaves;
  for (schema::Leaf& leaf : schema::Flatten(*before.message)) old_leaves[leaf.path] = leaf;
  for (const schema::Leaf& leaf : schema::Flatten(*after.message)) {
    const auto it = old_leaves.find(leaf.path);
    const std::string was = it == old_leaves.end() ? "" : it->second.text;
    if (it == old_leaves.end() || was != leaf.text)
      change.items.push_back({leaf.path, was, leaf.text, schema::IsReloadable(leaf.field)});
    if (it != old_leaves.end()) old_leaves.erase(it);
  }
  for (const auto& [path, leaf] : old_leaves)
    change.items.push_back({path, leaf.text, "", schema::IsReloadable(leaf.field)});
  return change;
}

namespace {

// Copies the reloadable fields of `from`, recursively.
void CopyReloadable(const google::protobuf::Message& from, google::protobuf::Message* to) {
  const auto* type = from.GetDescriptor();
  const auto* reflection = from.GetReflection();
  for (int i = 0; i < type->field_count(); ++i) {
    const auto* field = type->field(i);
    if (schema::IsReloadable(field)) {
      // To copy one field by reflection, merge a message in which all other fields are cleared.
      std::unique_ptr<google::protobuf::Message> only(from.New());
      only->CopyFrom(from);
      for (int j = 0; j < type->field_count(); ++j) {
        if (j != i) reflection->ClearField(only.get(), type->field(j));
      }
      reflection->ClearField(to, field);
      to->MergeFrom(*only);
    } else if (field->message_type() != nullptr && !field->is_repeated() &&
               reflection->HasField(from, field) &&
               field->message_type()->full_name() != "google.protobuf.Duration") {
      CopyReloadable(reflection->GetMessage(from, field), reflection->MutableMessage(to, field));
    }
  }
}

}  // namespace

Config ApplyReload(const Config& before, const Config& after) {
  auto message = std::make_shared<v1::AgentConfig>(*before.message);
  CopyReloadable(*after.message, message.get());
  Config out = ConvertConfig(message);
  out.settings.identity = before.settings.identity;
  return out;
}

std::map<election::Name, std::string> ConfiguredPeers(const Config& config) {
  std::map<election::Name, std::string> out;
  for (const ExpectedMember& m : config.members) out[m.name] = m.peer;
  return out;
}

std::string MemberIdentity(const Config& config, const std::string& incarnation) {
  return config.name + "_" + (config.uid.empty() ? "local" : config.uid) + "_" + incarnation;
}

std::string PrintConfig(const Config& config, const std::map<std::string, std::string>* origin) {
  return config.message ? schema::FormatYaml(*config.message, origin) : "";
}

}  // namespace mainstay::agent
