// Reads and writes mainstay.v1.AgentConfig and CoordinatorConfig as YAML or single values, by reflection.
//
// A path names a setting ("election.lease"),
// a map entry ("postgresql.parameters.work_mem") or a whole list ("members").
#ifndef MAINSTAY_AGENT_CONFIG_SCHEMA_H_
#define MAINSTAY_AGENT_CONFIG_SCHEMA_H_

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/message.h"

namespace mainstay::agent::schema {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

// Collected while loading: each path's origin and line in the file, and the problems found.
struct Trace {
  std::map<std::string, std::string> origin;
  std::map<std::string, int> line;
  std::vector<ConfigProblem> problems;
  std::vector<std::string> warnings;  // sentences
  bool first_document_only = false;   // ConfigSource::first_document_only
};

// Where a text comes from.
struct Source {
  std::string name;   // "mainstay.yaml", "environment MAINSTAY_NAME", "flag --set name"
  bool file = false;  // lines are meaningful
};

// Sets one leaf from text: a scalar as it is, a list or a map as YAML. Problems go to `trace`.
void SetPath(Message* root, const std::string& path, const std::string& text, const Source& source,
             Trace* trace);
inline constexpr size_t kMaxText = 4096;  // bytes of a single value
// Sets a single value. Returns "" or the problem, worded to follow the setting's name: "is not a size".
std::string SetScalar(Message* message, const FieldDescriptor* field, const std::string& text);
// Reads a whole YAML document.
void ReadYaml(Message* root, const std::string& text, const Source& source, Trace* trace);

// Sets every leaf to its default from the schema.
void ApplyPresets(Message* root, Trace* trace);
// Fills in a problem's line and origin, from its path or the nearest parent path.
void Locate(const Trace& trace, ConfigProblem* problem);
// Reads a whole file. Follows symbolic links, because a mounted ConfigMap uses them.
absl::StatusOr<std::string> ReadConfigFile(const std::string& path);

// Every leaf field of the schema, in order; maps and lists count as one.
void ForEachField(const google::protobuf::Descriptor* type,
                  const std::function<void(const std::string& path, const FieldDescriptor*)>& visit);
// Every leaf of a message that has a value, in order; a map's entries each, a list as one.
struct Leaf {
  std::string path;
  const FieldDescriptor* field = nullptr;
  std::string text;  // as it would be written
};
std::vector<Leaf> Flatten(const Message& root);

bool IsDuration(const FieldDescriptor* field);
bool IsReloadable(const FieldDescriptor* field);
std::string Help(const FieldDescriptor* field);
std::string Preset(const FieldDescriptor* field);
// "10s", "64MB", "quorum", "true or false"; how a value of this field is written.
std::string Syntax(const FieldDescriptor* field);
std::vector<std::string> EnumNames(const google::protobuf::EnumDescriptor* type);

std::string FormatYaml(const Message& root, const std::map<std::string, std::string>* origin);
// Like FormatYaml, but prints only these leaves.
std::string FormatSome(const Message& root, const std::set<std::string>& paths);
// A YAML scalar that reads back as `text`.
std::string QuoteYaml(const std::string& text);
std::string AlwaysQuoteYaml(const std::string& text);

// Replaces no-break spaces before a key or after its colon by plain spaces. Web pages and chats put them into
// copied YAML, where they are invisible.
std::string WithPlainBlanks(const std::string& text);
// Describes a look-alike character or invalid UTF-8 in `text`: "has a no-break space (U+00A0)";
// "" if there is none.
std::string DescribeOddCharacter(const std::string& text);

// The nearest of `words` to `word`, "" when none is near.
std::string Nearest(const std::string& word, const std::vector<std::string>& words);

// "64MB" -> bytes; nullopt if malformed.
std::optional<uint64_t> ParseSize(const std::string& text);
std::string FormatSize(uint64_t bytes);
std::optional<Duration> ParseDurationText(const std::string& text);
std::string FormatDurationText(Duration d);  // exact, reads back the same

}  // namespace mainstay::agent::schema

#endif  // MAINSTAY_AGENT_CONFIG_SCHEMA_H_
