#include "scenarios/base/checker/reading/records.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

namespace keelson::checker {
namespace {

// Returns "LINE=RECORD " for each record, or the error.
std::string records_in(std::string_view text) {
  std::string all;
  const auto read =
      read_records(text, "h", [&](const boost::json::value& record, std::size_t line) {
        all += fmt::format("{}={} ", line, text_of(record));
        return Result<void>();
      });
  return read ? all : read.error().message;
}

using TextPairs = std::vector<std::pair<std::string, std::string>>;

TEST(Records, StandInOneArrayOrOneAfterTheOther) {
  for (const char* text :
       {"{:a 1}\n{:a 2}\n", "[{:a 1}\r\n {:a 2}]\r\n", "({:a 1} ; {:a 3}\n{:a 2})", "{:a 1}{:a 2}",
        "[#jepsen.history.Op{:a 1},\n#_{:a 3} #jepsen.history.Op {:a 2}]", "{\"a\":1}\n{\"a\":2}",
        "[{\"a\":1},\r\n{\"a\":\r\n2}\r\n]", "[{\"a\":1},{\"a\":2}]\n"}) {
    EXPECT_EQ(records_in(text), "1={\"a\":1} 2={\"a\":2} ") << text;
  }
  EXPECT_EQ(records_in(R"({"a":"}\"{"})"), R"(1={"a":"}\"{"} )");
}

TEST(Records, EdnBecomesJson) {
  for (const auto& [edn, json] : TextPairs{
           {"[nil true false]", "[null,true,false]"},
           {"(:a :b/c sym - \\] \\newline)", R"(["a","b/c","sym","-","]","newline"])"},
           {"[+1 -2 3N 1.50M 1e2 1/3 ##Inf]", R"([1,-2,3,1.5,100,"1/3","#Inf"])"},
           {"123456789012345678901234567890N", "123456789012345678901234567890"},
           {"#{:b 2 1 :a}", R"([1,2,"a","b"])"},
           {"{0 1, :a 2, [1 2] 3}", R"({"0":1,"[1,2]":3,"a":2})"},
           {R"("a\"; \u0041\n")", R"("a\"; A\n")"},
           {"\"two\nlines\"", R"("two\nlines")"},
           {R"([#inst "2020" #"\d" #'a/b ^:private c])", R"(["2020","\\d","'a/b","c"])"},
           {"#object[java.lang.Object 0x7f \"x\"]", R"(["java.lang.Object","0x7f","x"])"},
           {"#:ns{:a [1 #_2]}", R"({"a":[1]})"},
       }) {
    EXPECT_EQ(records_in("{:v " + edn + "}"), "1={\"v\":" + json + "} ");
  }
}

TEST(Records, AnErrorNamesTheLineOfItsRecord) {
  for (const auto& [text, error] : TextPairs{
           {"{:a 1}\n{:a", "h:2: not EDN: the text ends in the middle of a value"},
           {"{:a 1}\n\n{:a}", "h:3: not EDN: expected a value, found '}'"},
           {"{:a [1)}", "h:1: not EDN: expected a value, found ')'"},
           {"{:a \"b}", "h:1: not EDN: a string has no closing quote"},
           {"{:a 1 :a 2}", "h:1: not EDN: the key a appears twice"},
           {"{:a " + std::string(100'000, '['), "h:1: not EDN: values are nested more than 200"},
           {"[{:a 1}\n{:a 2}\n", "h:3: the history ends without its closing ']'"},
           {"{\"a\":1}\n{\"a\" 1}", "h:2: not JSON"},
           {"{\"a\":1,\"a\":1}", "h:1: the field \"a\" appears twice"},
       }) {
    EXPECT_EQ(records_in(text).substr(0, error.size()), error);
  }
}

TEST(Records, JepsensFormatIsToldFromKeelsons) {
  EXPECT_TRUE(is_jepsen_history("; a comment\n[{:type :ok}]"));
  EXPECT_TRUE(is_jepsen_history("[\n {\"type\": \"ok\"}]"));
  EXPECT_FALSE(is_jepsen_history(R"({"event":"ok","value":{"type":1}})"));
  EXPECT_FALSE(is_jepsen_history(""));
}

}  // namespace
}  // namespace keelson::checker
