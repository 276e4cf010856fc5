// YAML as a tree that keeps what a report needs: the order of the keys, and the line and path of each field.
//
// A scalar stays the text that it was, so 7.10 does not become 7.1, and Helm reads a copy as it would have
// read the original. Nothing here throws. Depth and size are bounded, even with aliases.
#ifndef MAINSTAY_AGENT_CONVERT_TREE_H_
#define MAINSTAY_AGENT_CONVERT_TREE_H_

#include <cstdint>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace mainstay::convert {

using View = absl::string_view;

enum class Verdict : uint8_t { kOpen, kTaken, kChanged, kDefault, kNotNeeded, kNotPossible };

struct Node {
  // kPlain is a scalar without quotes, which may be a number or a boolean.
  enum class Kind : uint8_t { kNull, kPlain, kString, kList, kMap };

  static Node Plain(View text);
  static Node String(View text);
  static Node List() { return {.kind = Kind::kList}; }
  static Node Map(std::initializer_list<std::pair<View, View>> strings = {});

  bool IsScalar() const { return kind == Kind::kPlain || kind == Kind::kString; }
  Node* Find(View name);  // null if this is no map, or has no such key
  // The value of a key, created if it is missing. The reference is valid until the next key is added.
  Node& Key(View name);
  Node& At(View dotted_path);
  void Put(View name, Node value);
  void Append(Node value);
  void Erase(View name);

  Kind kind = Kind::kNull;
  std::string key;  // in the map that holds it
  std::string text;
  std::vector<Node> items;

  int line = 0;  // 0: not from the file, but a default of the source
  std::string path;
  Verdict verdict = Verdict::kOpen;  // also of all that it holds
  std::string note;
};

// A place in a source, which may be missing: `spec["volume"]["size"]` is always safe.
class Field {
 public:
  Field() = default;
  explicit Field(Node* node) : node_(node) {}

  Field operator[](View dotted_path) const;
  Field Key(View name) const { return Field(node_ == nullptr ? nullptr : node_->Find(name)); }
  std::vector<Field> Entries() const { return Items(Node::Kind::kMap); }
  std::vector<Field> Elements() const { return Items(Node::Kind::kList); }

  // True unless it is missing, null, "", [] or {}.
  explicit operator bool() const;
  Field Or(Field other) const { return *this ? *this : other; }
  bool IsMap() const { return node_ != nullptr && node_->kind == Node::Kind::kMap; }
  bool IsList() const { return node_ != nullptr && node_->kind == Node::Kind::kList; }
  bool IsDefault() const { return node_ != nullptr && node_->line == 0; }
  // As Kubernetes and Helm read booleans: yes, on and y are true. Anything else is neither.
  bool IsTrue() const;
  bool IsFalse() const;
  std::string key() const { return node_ == nullptr ? "" : node_->key; }
  std::string text() const { return node_ == nullptr ? "" : node_->text; }
  Node* node() const { return node_; }

 private:
  std::vector<Field> Items(Node::Kind kind) const;

  Node* node_ = nullptr;
};

// Gives `node` this path, and all that it holds the paths below it.
void SetPaths(Node* node, const std::string& path);
// Copies the keys that `to` lacks or has as null, at any depth.
void FillIn(Node* to, const Node& from);
bool SameValue(const Node& a, const Node& b);
// True if any key or scalar in it contains `part`.
bool Mentions(const Node& node, View part);

struct Documents {
  std::vector<Node> roots;                            // without the empty ones
  std::vector<std::pair<int, std::string>> replaced;  // line and name of each key that a later one replaces
};
// Resolves anchors and merge keys. The error names the line, and quotes nothing of the text.
absl::StatusOr<Documents> ReadYaml(const std::string& text);
// One document of the program's own, with line 0 throughout.
Node Literal(View yaml);
std::string WriteYaml(const Node& map);

}  // namespace mainstay::convert

#endif  // MAINSTAY_AGENT_CONVERT_TREE_H_
