#include "agent/convert/tree.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "agent/convert/words.h"
#include "lib/base/strings.h"

namespace mainstay::convert {
namespace {

constexpr char kTrueWords[] = "true yes on y", kFalseWords[] = "false no off n";

// True if every YAML parser reads `text` without quotes as this same string.
bool NeedsNoQuotes(const std::string& text) {
  if (!ConsistsOf(text, "_-/.")) return false;
  if (!absl::ascii_isalpha(static_cast<unsigned char>(text[0]))) {
    const size_t unit = text.find_first_not_of("0123456789");
    return unit != 0 && unit != std::string::npos && IsOneOf(text.substr(unit), "m h Ki Mi Gi Ti MB GB");
  }
  const std::string lower = absl::AsciiStrToLower(text);
  return !IsOneOf(lower, kTrueWords) && !IsOneOf(lower, kFalseWords) && lower != "null";
}

void WriteString(const std::string& text, std::string* out) {
  if (NeedsNoQuotes(text)) {
    *out += text;
  } else {
    AppendJsonString(out, text);
  }
}

// Scripts and SQL stay readable as a block.
bool FitsBlock(const std::string& text) {
  const auto visible = [](char c) { return c == '\n' || absl::ascii_isprint(static_cast<unsigned char>(c)); };
  return absl::EndsWith(text, "\n") && !absl::EndsWith(text, "\n\n") && !absl::EndsWith(text, " \n") &&
         text[0] != ' ' && text[0] != '\n' && std::all_of(text.begin(), text.end(), visible);
}

void WriteScalar(const Node& node, size_t indent, std::string* out) {
  if (!node.IsScalar()) {
    *out += node.kind == Node::Kind::kNull ? "null" : node.kind == Node::Kind::kList ? "[]" : "{}";
  } else if (node.kind == Node::Kind::kPlain && ConsistsOf(node.text, "+-._") && node.text != "-") {
    *out += node.text;
  } else if (FitsBlock(node.text)) {
    *out += "|";
    for (const View line : absl::StrSplit(View(node.text).substr(0, node.text.size() - 1), '\n'))
      absl::StrAppend(out, "\n", std::string(line.empty() ? 0 : indent, ' '), line);
  } else {
    WriteString(node.text, out);
  }
  *out += "\n";
}

// `begun`: the first line is already started, as after "- ".
void WriteNode(const Node& node, size_t indent, bool begun, std::string* out) {
  if (node.items.empty()) return WriteScalar(node, indent, out);
  for (const Node& item : node.items) {
    if (!std::exchange(begun, false)) out->append(indent, ' ');
    const bool below = node.kind == Node::Kind::kMap && !item.items.empty();
    if (node.kind == Node::Kind::kMap) WriteString(item.key, out);
    *out += node.kind == Node::Kind::kList ? "- " : below ? ":\n" : ": ";
    WriteNode(item, indent + 2, !below, out);
  }
}

// In `{password:hunter2}` and `password=hunter2` a typing error has made the value a part of the key.
std::string ShownKey(const std::string& key) {
  const size_t end = key.find_first_of(":= \t\n");
  return Cut(end == std::string::npos ? key : key.substr(0, end) + "...", 80);
}

}  // namespace

Node Node::Plain(View text) { return {.kind = Kind::kPlain, .text = std::string(text)}; }
Node Node::String(View text) { return {.kind = Kind::kString, .text = std::string(text)}; }

Node Node::Map(std::initializer_list<std::pair<View, View>> strings) {
  Node map{.kind = Kind::kMap};
  for (const auto& [name, value] : strings) map.Put(name, String(value));
  return map;
}

Node* Node::Find(View name) {
  if (kind != Kind::kMap) return nullptr;
  const auto it = std::find_if(items.begin(), items.end(), [&](const Node& n) { return n.key == name; });
  return it == items.end() ? nullptr : &*it;
}

Node& Node::Key(View name) {
  if (Node* found = Find(name)) return *found;
  if (kind != Kind::kMap) items.clear();
  kind = Kind::kMap;
  items.push_back({.key = std::string(name)});
  return items.back();
}

Node& Node::At(View dotted_path) {
  Node* node = this;
  for (const View name : absl::StrSplit(dotted_path, '.')) node = &node->Key(name);
  return *node;
}

void Node::Put(View name, Node value) {
  value.key = std::string(name);
  Node& place = Key(name);
  place = std::move(value);
}

void Node::Append(Node value) {
  if (kind != Kind::kList) items.clear();
  kind = Kind::kList;
  value.key.clear();
  items.push_back(std::move(value));
}

void Node::Erase(View name) {
  if (kind == Kind::kMap) std::erase_if(items, [&](const Node& n) { return n.key == name; });
}

Field Field::operator[](View dotted_path) const {
  Field field = *this;
  for (const View name : absl::StrSplit(dotted_path, '.')) field = field.Key(name);
  return field;
}

std::vector<Field> Field::Items(Node::Kind kind) const {
  std::vector<Field> fields;
  if (node_ == nullptr || node_->kind != kind) return fields;
  for (Node& item : node_->items) fields.emplace_back(&item);
  return fields;
}

Field::operator bool() const { return node_ != nullptr && (!node_->text.empty() || !node_->items.empty()); }
bool Field::IsTrue() const { return IsOneOf(absl::AsciiStrToLower(text()), kTrueWords); }
bool Field::IsFalse() const { return IsOneOf(absl::AsciiStrToLower(text()), kFalseWords); }

void SetPaths(Node* node, const std::string& path) {
  node->path = Cut(path, 300);
  size_t index = 0;
  for (Node& item : node->items) {
    SetPaths(&item, node->kind == Node::Kind::kList
                        ? absl::StrCat(node->path, "[", index++, "]")
                        : absl::StrCat(node->path, path.empty() ? "" : ".", ShownKey(item.key)));
  }
}

void FillIn(Node* to, const Node& from) {
  if (from.kind != Node::Kind::kMap) return;
  if (to->kind == Node::Kind::kNull) to->kind = Node::Kind::kMap;
  if (to->kind != Node::Kind::kMap) return;
  for (const Node& item : from.items) {
    Node* own = to->Find(item.key);
    if (own == nullptr) {
      to->items.push_back(item);
    } else if (own->kind == Node::Kind::kNull) {
      *own = item;
    } else {
      FillIn(own, item);
    }
  }
}

bool SameValue(const Node& a, const Node& b) {
  return a.text == b.text &&
         std::equal(a.items.begin(), a.items.end(), b.items.begin(), b.items.end(),
                    [](const Node& x, const Node& y) { return x.key == y.key && SameValue(x, y); });
}

bool Mentions(const Node& node, View part) {
  return absl::StrContains(node.key, part) || absl::StrContains(node.text, part) ||
         std::any_of(node.items.begin(), node.items.end(), [&](const Node& n) { return Mentions(n, part); });
}

std::string WriteYaml(const Node& map) {
  std::string out;
  WriteNode(map, 0, true, &out);
  return out;
}

}  // namespace mainstay::convert
