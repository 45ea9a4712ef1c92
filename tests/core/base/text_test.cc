#include "core/base/text.h"

#include <gtest/gtest.h>

namespace keelson {
namespace {

using namespace std::string_literals;

TEST(TextTest, OnlyWellFormedUtf8IsTextWhereverItStands) {
  const std::pair<std::string, bool> kTable[] = {
      {"", true},
      {"\xC3\xBC\xE2\x82\xAC\xF0\x9F\x9A\xA2", true},
      {"\xED\x9F\xBF\xEE\x80\x80\xF4\x8F\xBF\xBF", true},  // The ends of the valid ranges.
      {"\xE9", false},
      {"\x80", false},
      {"\xE2\x82", false},
      {"\xC0\xAF", false},  // Three overlong forms.
      {"\xE0\x9F\xBF", false},
      {"\xF0\x8F\xBF\xBF", false},
      {"\xED\xA0\x80", false},      // A surrogate.
      {"\xF4\x90\x80\x80", false},  // Beyond U+10FFFF.
  };
  constexpr std::size_t kPadding = 20;  // ASCII is skipped in words of eight bytes.
  for (const auto& [bytes, is_valid] : kTable) {
    for (std::size_t before = 0; before <= kPadding; ++before) {
      const std::string text =
          "a\n" + std::string(before, 'b') + bytes + std::string(kPadding - before, 'c');
      EXPECT_EQ(is_utf8(text), is_valid) << text;
      const Result<std::string> read = utf8_text(text, "f");
      const std::string result = read ? *read : read.error().message;
      EXPECT_TRUE(is_valid ? result == text : result.starts_with("f: line 2 is not")) << result;
    }
  }
}

TEST(TextTest, TheAdviceForUtf16KeepsItsByteOrder) {
  for (const auto& [bytes, name] : {std::pair("\xFF\xFEn\0"s, "UTF-16 -t"),
                                    {"\xFE\xFF\0n"s, "UTF-16 -t"},
                                    {"n\0"s, "UTF-16LE -t"},
                                    {"\0n"s, "UTF-16BE -t"}}) {
    EXPECT_TRUE(utf8_text(bytes, "f").error().message.contains(name)) << name;
  }
}

TEST(TextTest, AFileThatIsOddOnlyInPartIsRefusedToo) {
  for (const auto& [bytes, words] :
       {std::pair("# a\nb\0\r\0\n\0"s, "line 2 has zero bytes"), {"# a\rb\r\n"s, "end with CR"}}) {
    EXPECT_TRUE(utf8_text(bytes, "f").error().message.contains(words)) << words;
  }
  EXPECT_TRUE(utf8_text("{:value \"\0\"}\n"s, "f").has_value());
}

TEST(TextTest, AStrayByteIsReplacedAndWhatFollowsItStays) {
  EXPECT_EQ(to_valid_utf8("\"caf\xE9\" \xC3\xBC\xE2\x82"), "\"caf\uFFFD\" \u00FC\uFFFD\uFFFD");
}

TEST(TextTest, OnlyTheCapitalsOfAsciiAreLowered) {
  EXPECT_EQ(to_lower("@AZ[`az{\xC3\x9C\xDC"), "@az[`az{\xC3\x9C\xDC");
}

TEST(TextTest, MarginsGoAndWhatIsBetweenStays) {
  EXPECT_EQ(without_margins(" \ta b\r\n\n"), "a b");
  EXPECT_EQ(without_margins("\r\n"), "");
  EXPECT_EQ(without_margins("a"), "a");
}

TEST(TextTest, AMistypedWordIsNearTheRightOneAndAnotherWordIsNot) {
  const std::vector<std::string> words = {"drain", "demote", "--s3-listen", "--sqs-listen", "go"};
  for (const auto& [typed, meant] :
       std::vector<std::pair<std::string, std::string>>{{"drian", "drain"},
                                                        {"DRAIN", "drain"},
                                                        {"demot", "demote"},
                                                        {"--s3_lsten", "--s3-listen"},
                                                        {"status", ""},
                                                        {"g", ""},
                                                        {"", ""}}) {
    EXPECT_EQ(nearest(typed, words), meant) << typed;
  }
}

}  // namespace
}  // namespace keelson
