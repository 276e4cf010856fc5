// Files as editors, spreadsheets and Windows save them.
#include "lib/base/plain_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace mainstay {
namespace {

std::string Utf16(const std::string& ascii, bool little, bool mark) {
  std::string out = !mark ? "" : little ? "\xFF\xFE" : "\xFE\xFF";
  for (const char c : ascii) out += little ? std::string{c, '\0'} : std::string{'\0', c};
  return out;
}

TEST(PlainText, OneTextInAllItsSpellings) {
  const std::string text = "cluster: shop\n\nname: a\n";
  for (const std::string& bytes :
       {text, "\xEF\xBB\xBF" + text, std::string("cluster: shop\r\n\r\nname: a\r\n"),
        std::string("cluster: shop\r\rname: a\r"), std::string("cluster: shop\r\r\n\r\r\nname: a\r\r\n"),
        Utf16(text, true, true), Utf16(text, false, true), Utf16(text, true, false),
        Utf16(text, false, false)}) {
    const auto plain = PlainText(bytes);
    ASSERT_TRUE(plain.ok()) << plain.status();
    EXPECT_EQ(*plain, text) << testing::PrintToString(bytes);
  }
}

TEST(PlainText, LettersOfUtf16) {
  // "é€😀" and half a pair.
  EXPECT_EQ(*PlainText(std::string("\xFF\xFE\xE9\x00\xAC\x20\x3D\xD8\x00\xDE\x3D\xD8", 12)),
            "é€😀\xEF\xBF\xBD");
  EXPECT_EQ(*PlainText("é€😀"), "é€😀");
  EXPECT_EQ(*PlainText(""), "");
  EXPECT_EQ(*PlainText("a"), "a");
}

TEST(PlainText, AZeroByteIsNoText) {
  const auto plain = PlainText(std::string("ab\nc\0d", 6));
  EXPECT_EQ(plain.status().message(), "line 2 holds a zero byte, so it is not text; save the file as UTF-8");
}

TEST(LookAlike, NamesTheCharacter) {
  EXPECT_EQ(LookAlike("a\xC2\xA0"
                      "b",
                      false),
            "a no-break space (U+00A0)");
  EXPECT_EQ(LookAlike("“a”", true), "a typographic quote (U+201C)");
  EXPECT_EQ(LookAlike("“a”", false), "");
  EXPECT_EQ(LookAlike("café 'x' \"y\"", true), "");
}

TEST(PlainText, WhyAParserStopped) {
  using ::testing::HasSubstr;
  EXPECT_EQ(WhyUnreadable(" \n", 0, true), "the file is empty");
  EXPECT_THAT(WhyUnreadable("```json\n{}\n```", 1, true), HasSubstr("line 1 is the ```"));
  EXPECT_THAT(WhyUnreadable("{\n# x\n}", 0, true), HasSubstr("line 2 is a comment"));
  EXPECT_THAT(WhyUnreadable("[\n1,\n]", 3, true), HasSubstr("line 2 has a comma after the last entry"));
  EXPECT_THAT(WhyUnreadable("{\"a\": \",}\", \"b\": [1, ]}", 1, true), HasSubstr("line 1 has a comma"));
  EXPECT_EQ(WhyUnreadable("{\"a\": \",}\\\",}\"", 1, true), "");
  EXPECT_THAT(WhyUnreadable("{\"a\": NaN}", 1, true), HasSubstr("NaN"));
  EXPECT_THAT(WhyUnreadable("a:\n\tb: 1", 2, false), HasSubstr("line 2 is indented with a tab"));
  EXPECT_THAT(WhyUnreadable("a:\xC2\xA0 1", 1, false), HasSubstr("no-break space"));
  EXPECT_EQ(WhyUnreadable("a: [", 1, false), "");
}

}  // namespace
}  // namespace mainstay
