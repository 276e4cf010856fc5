// One input of the fuzzer of RabbitMQ's declarations and definitions: a letter that picks the reader, then
// its bytes. 'y' a file of what there shall be, 'd' a document of definitions, 't' what a node answers,
// 's' a name on a storage, 'r' the record of a restore. Also used by the replay test.
#ifndef MAINSTAY_TEST_FUZZ_DECLARED_FUZZ_H_
#define MAINSTAY_TEST_FUZZ_DECLARED_FUZZ_H_

#include <cstdint>
#include <set>
#include <string>

#include "lib/rabbitmq/definitions/declared_users.h"
#include "lib/rabbitmq/definitions/definitions.h"
#include "lib/rabbitmq/definitions/drift.h"
#include "lib/rabbitmq/definitions/initial_restore.h"
#include "lib/rabbitmq/definitions/stored_backups.h"
#include "lib/rabbitmq/definitions/topology.h"
#include "lib/rabbitmq/erlang/text/codec.h"
#include "test/fuzz/fail.h"

namespace mainstay::rabbitmq {

// What is there as it is wanted is no difference, whatever it is.
inline void FuzzSame(const Json& definitions, const std::string& in) {
  for (const DefinitionKind& kind : DefinitionKinds()) {
    std::set<std::string> keys;
    if (!definitions.contains(kind.key)) continue;
    for (const Json& object : definitions[kind.key])
      if (!keys.insert(ObjectKey(kind, object)).second) return;  // two of one name: the first counts
  }
  const Comparison same = Compare(definitions, Json::object(), definitions, false);
  if (!same.drift.empty())
    FuzzFailed("declared", "differs from itself", in + "\n" + same.drift[0].ToString());
  const Comparison made = Compare(definitions, Json::object(), Json::object(), false);
  for (const Drift& d : made.drift)
    if (d.ToString().size() > 1000) FuzzFailed("declared", "a sentence without end", in);
  size_t parts = 0;
  for (const Json& part : SplitDefinitions(definitions, 1000)) parts += part.empty() ? 0 : 1;
  if (parts == 0 && !made.drift.empty()) FuzzFailed("declared", "objects that are in no part", in);
}

inline void FuzzTopology(const std::string& in) {
  const auto topology = ParseTopology(in);
  if (!topology.ok()) {
    if (topology.status().message().size() > 1000) FuzzFailed("declared", "an error without end", in);
    return;
  }
  const auto secret = [](const std::string&) -> absl::StatusOr<std::string> { return std::string("x"); };
  FuzzSame(ResolveUsers(*topology, Json::object(), secret).definitions, in);
}

inline void FuzzStoredName(const std::string& in) {
  if (const auto stored = ParseStoredBackup(in); stored && stored->Object() != in)
    FuzzFailed("declared", "another object", in);
  if (const auto archive = ParseArchiveName(in); archive.ok() && archive->ToString() != in)
    FuzzFailed("declared", "another archive", in);
}

inline void FuzzRestoreRecord(const std::string& in) {
  const RestoreRecord record = DecodeRestoreRecord(in, "id");
  if (DecodeRestoreRecord(EncodeRestoreRecord(record, "id"), "id") != record)
    FuzzFailed("declared", "another record", in);
}

inline void FuzzDeclared(const uint8_t* data, size_t size) {
  if (size == 0) return;
  const std::string in(reinterpret_cast<const char*>(data) + 1, size - 1);
  if (data[0] == 'y') return FuzzTopology(in);
  if (data[0] == 's') return FuzzStoredName(in);
  if (data[0] == 'r') return FuzzRestoreRecord(in);
  if (data[0] == 'd') {
    if (const auto definitions = ReadDefinitions(in); definitions.ok()) FuzzSame(*definitions, in);
    return;
  }
  const auto term = erlang::Decode(in, {.terms = 20'000});
  if (!term.ok()) return;
  for (const DefinitionKind& kind : DefinitionKinds())
    if (const auto objects = ReadObjects(kind, *term); objects.ok()) FuzzSame({{kind.key, *objects}}, in);
}

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_TEST_FUZZ_DECLARED_FUZZ_H_
