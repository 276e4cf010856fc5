// released.binpb is the wire of the last release. Until the first one nobody
// depends on it: what must be mended is mended, and the file is recreated
// with the change. After that only at a release, after this test passed:
//   protoc -I proto -o test/unit/wire/released.binpb mainstay/v1/{types,agent,cluster,coordinator}.proto
#include "compat.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "source.h"

namespace mainstay::wire {
namespace {

using ::google::protobuf::FileDescriptorSet;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr char kText[] = R"(syntax = "proto3";
package t;
import "google/protobuf/duration.proto";
service S { rpc Do(A) returns (stream B); }
enum E { E_UNSPECIFIED = 0; E_ONE = 1; }
message A {
  string name = 1;
  repeated int64 numbers = 2;
  E kind = 3;
  google.protobuf.Duration age = 4;
  optional uint64 lag = 5;
  oneof what { B left = 6; string right = 7; }
  message Inner { bool yes = 1; }
}
message B {}
)";

FileDescriptorSet Parse(const std::string& text) {
  auto set = ParseProto(text);
  EXPECT_TRUE(set.ok()) << set.status();
  return set.ok() ? *set : FileDescriptorSet();
}

// The breaks when `from` of kText becomes `to`.
std::vector<std::string> After(const std::string& from, const std::string& to) {
  EXPECT_THAT(kText, HasSubstr(from));
  auto breaks = Breaks(Parse(kText), Parse(absl::StrReplaceAll(kText, {{from, to}})));
  EXPECT_TRUE(breaks.ok()) << breaks.status();
  return breaks.ok() ? *breaks : std::vector<std::string>{"unresolved"};
}

TEST(Compat, TheWireOfTheLastReleaseIsKept) {
  FileDescriptorSet released;
  std::ifstream file("test/unit/wire/released.binpb", std::ios::binary);
  ASSERT_TRUE(released.ParseFromIstream(&file));
  ASSERT_EQ(released.file_size(), 4);
  auto now = RepositoryProtos();
  ASSERT_TRUE(now.ok()) << now.status();
  auto breaks = Breaks(released, *now);
  ASSERT_TRUE(breaks.ok()) << breaks.status();
  EXPECT_THAT(*breaks, IsEmpty()) << absl::StrJoin(*breaks, "\n");
}

TEST(Compat, AddingIsAllowed) {
  EXPECT_THAT(After("message B {}", "message B { string more = 1; } message C {}"), IsEmpty());
  EXPECT_THAT(After("E_ONE = 1;", "E_ONE = 1; E_TWO = 2;"), IsEmpty());
  EXPECT_THAT(After("service S {", "service S { rpc Undo(B) returns (B);"), IsEmpty());
  EXPECT_THAT(After("string right = 7;", "string right = 7; string up = 8;"), IsEmpty());
}

TEST(Compat, FieldsStayWhatTheyAre) {
  EXPECT_THAT(After("string name = 1;", ""), ElementsAre("field t.A.name = 1 is gone"));
  EXPECT_THAT(After("string name = 1;", "reserved 1;"), ElementsAre("field t.A.name = 1 is gone"));
  EXPECT_THAT(After("string name = 1;", "string name = 9;"), ElementsAre("field t.A.name = 1 is gone"));
  EXPECT_THAT(After("string name = 1;", "string title = 1;"),
              ElementsAre("field t.A.name = 1: name was name, is title",
                          "field t.A.name = 1: JSON name was name, is title"));
  EXPECT_THAT(After("string name = 1;", "bytes name = 1;"),
              ElementsAre("field t.A.name = 1: type was string, is bytes"));
  EXPECT_THAT(After("repeated int64", "int64"), ElementsAre(HasSubstr("repeated int64 packed, is int64")));
  EXPECT_THAT(After("int64 numbers = 2", "int64 numbers = 2 [packed=false]"),
              ElementsAre(HasSubstr("is repeated int64")));
  EXPECT_THAT(After("E kind", "int32 kind"), ElementsAre(HasSubstr("enum t.E, is int32")));
  EXPECT_THAT(After("google.protobuf.Duration age", "B age"),
              ElementsAre(HasSubstr("is present message t.B")));
  EXPECT_THAT(After("optional uint64", "uint64"), ElementsAre(HasSubstr("present uint64, is uint64")));
  EXPECT_THAT(After("bool yes = 1;", ""), ElementsAre("field t.A.Inner.yes = 1 is gone"));
  EXPECT_THAT(After("oneof what { B left = 6; string right = 7; }",
                    "oneof what { B left = 6; } optional string right = 7;"),
              ElementsAre("field t.A.right = 7: oneof was what, is none"));
}

TEST(Compat, TypesValuesAndMethodsStay) {
  EXPECT_THAT(After("message Inner { bool yes = 1; }", ""), ElementsAre("message t.A.Inner is gone"));
  EXPECT_THAT(After("E_ONE = 1;", "E_TWO = 1;"), ElementsAre("value t.E_ONE is gone"));
  EXPECT_THAT(After("E_ONE = 1;", "E_ONE = 2;"), ElementsAre("value t.E_ONE: number was 1, is 2"));
  EXPECT_THAT(After("rpc Do(A) returns (stream B);", ""), ElementsAre("method t.S.Do is gone"));
  EXPECT_THAT(After("(stream B)", "(B)"), ElementsAre("method t.S.Do: answer was stream t.B, is t.B"));
  EXPECT_THAT(After("Do(A)", "Do(B)"), ElementsAre("method t.S.Do: request was t.A, is t.B"));
  EXPECT_THAT(After("service S { rpc Do(A) returns (stream B); }", ""), ElementsAre("service t.S is gone"));
}

TEST(Compat, WhatDoesNotResolveIsAnError) {
  FileDescriptorSet broken = Parse(kText);
  broken.mutable_file(0)->mutable_message_type(0)->mutable_field(2)->set_type_name(".t.Missing");
  EXPECT_FALSE(Breaks(Parse(kText), broken).ok());
  EXPECT_FALSE(Breaks(broken, Parse(kText)).ok());
  const auto unparsed = ParseProto("message {");
  ASSERT_FALSE(unparsed.ok());
  EXPECT_THAT(std::string(unparsed.status().message()), HasSubstr("t.proto:1"));
}

}  // namespace
}  // namespace mainstay::wire
