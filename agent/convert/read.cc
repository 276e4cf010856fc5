// Builds the tree from the events of yaml-cpp's parser, whose exceptions are caught in this file. Its own nodes
// know no merge keys, and YAML::LoadAll never returns after a stray comma.
#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/mark.h>
#include <yaml-cpp/node/node.h>
#include <yaml-cpp/parser.h>

#include <map>
#include <optional>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "agent/convert/tree.h"
#include "lib/base/plain_text.h"

namespace mainstay::convert {
namespace {

constexpr size_t kMaxNesting = 64, kMaxKeys = 5000;
constexpr size_t kMaxTreeBytes = size_t{64} << 20;
constexpr char kTemplateRemedy[] = "if the file is a template with {{ }}, render it first";

class TreeBuilder : public YAML::EventHandler {
 public:
  void OnDocumentStart(const YAML::Mark& mark) override {
    // The parser does not advance past a stray comma or bracket.
    if (mark.pos == document_start_) Fail(mark.line + 1, "there is a stray character; remove it");
    document_start_ = mark.pos;
    anchors_.clear();
  }
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    Add({.line = mark.line + 1}, anchor);
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    if (!problem.empty()) return;
    const auto found = anchors_.find(anchor);
    if (found == anchors_.end())
      return Fail(mark.line + 1, "an alias is inside of its own anchor; remove it");
    if (Charge(found->second, open_.size())) Add(found->second, YAML::NullAnchor);
  }
  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& value) override {
    const bool plain = tag == "?" || absl::EndsWith(tag, ":int") || absl::EndsWith(tag, ":bool");
    Node node = plain ? Node::Plain(value) : Node::String(value);
    node.line = mark.line + 1;
    Add(std::move(node), anchor);
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value) override {
    Open(Node::Kind::kList, mark, anchor);
  }
  void OnSequenceEnd() override { Close(); }
  void OnMapStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value) override {
    Open(Node::Kind::kMap, mark, anchor);
  }
  void OnMapEnd() override { Close(); }

  Documents documents;
  std::string problem;

 private:
  struct Unfinished {
    Node node;
    YAML::anchor_t anchor;
    std::optional<Node> key;   // whose value comes next
    std::vector<Node> merged;  // the maps after <<
  };

  void Fail(int line, View what) {
    if (problem.empty()) problem = absl::StrCat("line ", line, ": ", what);
  }

  // Counts the memory of one more copy of `node`.
  bool Charge(const Node& node, size_t depth) {
    bytes_ += sizeof(Node) + node.key.size() + node.text.size();
    if (bytes_ > kMaxTreeBytes) Fail(node.line, "there are too many values; convert a part of the file");
    if (depth > kMaxNesting) Fail(node.line, "it is nested too deeply; remove that part");
    for (const Node& item : node.items) {
      if (!Charge(item, depth + 1)) break;
    }
    return problem.empty();
  }

  void Open(Node::Kind kind, const YAML::Mark& mark, YAML::anchor_t anchor) {
    Node node{.kind = kind, .line = mark.line + 1};
    if (Charge(node, open_.size())) open_.push_back({std::move(node), anchor, std::nullopt, {}});
  }

  void Close() {
    if (!problem.empty()) return;
    Unfinished last = std::move(open_.back());
    open_.pop_back();
    for (Node& map : last.merged) {
      if (map.kind != Node::Kind::kMap) return Fail(last.node.line, "<< is not followed by a map; name one");
      for (Node& item : map.items) {
        if (last.node.Find(item.key) == nullptr) AddEntry(&last.node, std::move(item));
      }
    }
    Add(std::move(last.node), last.anchor);
  }

  void AddEntry(Node* map, Node entry) {
    if (map->items.size() >= kMaxKeys) return Fail(entry.line, "the map has too many keys; remove that part");
    map->items.push_back(std::move(entry));
  }

  void Add(Node node, YAML::anchor_t anchor) {
    if (!problem.empty() || (node.items.empty() && !Charge(node, open_.size()))) return;
    if (anchor != YAML::NullAnchor && Charge(node, 0)) anchors_[anchor] = node;
    if (open_.empty()) {
      if (node.kind != Node::Kind::kNull) documents.roots.push_back(std::move(node));
    } else if (open_.back().node.kind == Node::Kind::kList) {
      open_.back().node.Append(std::move(node));
    } else if (open_.back().key) {
      AddValue(&open_.back(), *std::exchange(open_.back().key, std::nullopt), std::move(node));
    } else if (node.IsScalar() || node.kind == Node::Kind::kNull) {
      open_.back().key = std::move(node);
    } else {
      Fail(node.line, absl::StrCat("a key is not a string; ", kTemplateRemedy));
    }
  }

  void AddValue(Unfinished* map, const Node& key, Node value) {
    if (key.kind == Node::Kind::kPlain && key.text == "<<") {
      if (value.kind != Node::Kind::kList) return map->merged.push_back(std::move(value));
      for (Node& item : value.items) map->merged.push_back(std::move(item));
      return;
    }
    value.key = key.kind == Node::Kind::kNull ? "null" : key.text;
    value.line = key.line;
    // Helm takes the later one without a word, so such files are in use.
    if (const Node* earlier = map->node.Find(value.key)) {
      documents.replaced.emplace_back(earlier->line, value.key.substr(0, value.key.find_first_of(":= ")));
      map->node.Erase(value.key);
    }
    AddEntry(&map->node, std::move(value));
  }

  std::vector<Unfinished> open_;
  std::map<YAML::anchor_t, Node> anchors_;
  size_t bytes_ = 0;
  int document_start_ = -1;
};

// JSON writes an emoji as two escapes, \ud83d\ude00, where the parser takes only \U0001f600.
std::string JoinSurrogates(const std::string& text) {
  const View bare = absl::StripLeadingAsciiWhitespace(text);
  if (!absl::StartsWith(bare, "{") && !absl::StartsWith(bare, "[")) return text;
  const auto unit = [&](size_t at) {
    uint32_t code = 0;
    const bool escape = at + 6 <= text.size() && text[at] == '\\' && text[at + 1] == 'u';
    return escape && absl::SimpleHexAtoi(View(text).substr(at + 2, 4), &code) ? code : 0;
  };
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (const uint32_t high = unit(i); high >> 10 == 0x36 && unit(i + 6) >> 10 == 0x37) {
      absl::StrAppend(&out, "\\U",
                      absl::Hex(0x10000 + ((high & 0x3FF) << 10) + (unit(i + 6) & 0x3FF), absl::kZeroPad8));
      i += 11;
      continue;
    }
    out += text[i];
    if (text[i] == '\\' && i + 1 < text.size()) out += text[++i];
  }
  return out;
}

void ForgetLines(Node* node) {
  node->line = 0;
  for (Node& item : node->items) ForgetLines(&item);
}

}  // namespace

absl::StatusOr<Documents> ReadYaml(const std::string& text) {
  TreeBuilder builder;
  try {
    std::istringstream in(JoinSurrogates(text));
    YAML::Parser parser(in);
    while (builder.problem.empty() && parser.HandleNextDocument(builder)) {
    }
  } catch (const YAML::Exception& e) {
    const int line = e.mark.is_null() ? 0 : e.mark.line + 1;
    std::string why = WhyUnreadable(text, line, false);
    if (why.empty())
      why = absl::StrContains(text, "{{") ? kTemplateRemedy : "check indentation, quotes and brackets there";
    // After a colon the parser quotes the text, which may be a password that begins with * or has a \.
    return absl::InvalidArgumentError(
        absl::StrCat("line ", line, ": invalid YAML: ", e.msg.substr(0, e.msg.find(':')), "; ", why));
  }
  if (!builder.problem.empty()) return absl::InvalidArgumentError(builder.problem);
  return std::move(builder.documents);
}

Node Literal(View yaml) {
  absl::StatusOr<Documents> documents = ReadYaml(std::string(yaml));
  if (!documents.ok() || documents->roots.empty()) return {};
  Node root = std::move(documents->roots[0]);
  ForgetLines(&root);
  return root;
}

}  // namespace mainstay::convert
