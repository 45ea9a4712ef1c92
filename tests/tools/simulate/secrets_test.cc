#include "scenarios/base/secrets/secrets.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

namespace keelson::scenarios {
namespace {

Secrets secrets_with(const std::map<std::string, std::string>& variables) {
  Secrets secrets;
  for (const auto& [name, value] : variables) (void)secrets.take(name, variables);
  return secrets;
}

TEST(Secrets, EachSpellingOfAValueIsMasked) {
  struct Row {
    std::string value;
    std::string text;
    std::string shown = "$X";
  };
  const Row rows[] = {
      {"sesame", "sesamesesame, sesam", "$X$X, sesam"},
      {R"(a"b\c/d)", R"(a\"b\\c\/d)"},
      {R"(a"b\c/d)", R"(a\\\"b\\\\c/d)"},
      {R"(\\"\open)", R"(\\\\\"\\open)"},
      {"o'clock", R"('o'\''clock')", "'$X'"},
      {"<a&b> 'c\"", "&lt;a&amp;b&gt; &#39;c&quot;"},
      {"p@ss w/rd", "p%40ss+w%2Frd"},
      {"größer", R"(gr\xc3\xb6\xc3\x9fer)"},
      {"größer", R"(gr\u00f6\u00dfer)"},
      {"bad\xff\x01text", R"(bad\xff\x01text)"},
      {"one\ntwo\tsix", R"(one\ntwo\tsix)"},
      {"first line\r\nsecond line\r\n", "second line", "$X"},
      {"open 4 sesame", "said open sesame", "said $X"},
      {"open-sesame-now", R"("open-ses"...)", R"("$X"...)"},
      {"open-sesame-now", "'open-s...me-now'", "'$X...$X'"},
      {"open-sesame-now", "open-sesame and me-now", "open-sesame and me-now"},
      {"sesame", "c2VzYW1l"},
      {"sesame", "YTpzZXNhbWU=", "YTp$XU="},
      {"sesame", "YWJjOnNlc2FtZQ==", "YWJjOn$XQ=="},
      {"short", "short", "short"},
      {"      ", "a        b", "a        b"},
  };
  for (const auto& [value, text, shown] : rows)
    EXPECT_EQ(secrets_with({{"X", value}}).masked(text), shown) << value;
}

TEST(Secrets, TheLongestValueCountsAndAMaskStays) {
  const Secrets secrets = secrets_with({{"A_SECRET", "SECRET"},
                                        {"B", "SECRET-and-more"},
                                        {"C", "command"},
                                        {"D", "sesame"},
                                        {"E_TOKEN", "sesame"}});
  const std::string shown = secrets.masked("SECRET SECRET-and-more sesame");
  EXPECT_EQ(shown, "$A_SECRET $B $E_TOKEN");
  EXPECT_EQ(secrets.masked(shown), shown);
  EXPECT_EQ(secrets.unmasked(shown), "SECRET SECRET-and-more sesame");
  EXPECT_EQ(secrets.masked_fingerprint("command/test command"), "command/test $C");
}

TEST(Secrets, AVariableOfAToolchainMustLookSecret) {
  EXPECT_TRUE(is_secret("DB_PWD", "sesame"));
  EXPECT_FALSE(is_secret("API_TOKEN", "short"));
  EXPECT_FALSE(is_secret("HOME", "/users/ann"));
  EXPECT_TRUE(is_secret("CARGO_REGISTRY_TOKEN", "sesame"));
  EXPECT_TRUE(is_secret("GOPROXY", "https://ann:sesame@proxy"));
}

TEST(Secrets, OnlyAPlainNameCanBeRevealed) {
  Secrets secrets = secrets_with({{"DB_USER", "postgres"}, {"DB_PASSWORD", "sesame"}});
  for (const char* const machine : {"postgres", "sesame"}) secrets.reveal(machine);
  EXPECT_EQ(secrets.masked("postgres sesame"), "postgres $DB_PASSWORD");
}

TEST(Secrets, PlaceholdersGiveTheTextBack) {
  Secrets secrets = secrets_with({{"X", "sesame"}, {"SHORT", "1"}, {"HOME", "/users/ann"}});
  (void)secrets.take("X", {{"X", "sesame street"}});
  (void)secrets.take("UNSET", {});
  const std::string text = "/users/ann/sesame street/sesame/$X";
  const std::string stored = secrets.with_placeholders(text);
  EXPECT_EQ(stored, "/users/ann/{{env:X:2}}/{{env:X}}/$X");
  EXPECT_EQ(secrets.without_placeholders(stored), text);
  EXPECT_EQ(secrets.needed(), (std::vector<std::string>{"SHORT", "X"}));
  EXPECT_TRUE(secrets.lacks("UNSET"));
}

}  // namespace
}  // namespace keelson::scenarios
