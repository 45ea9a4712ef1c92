#include "sim/shrinking/repro.h"

#include <gtest/gtest.h>

namespace keelson::sim {
namespace {

Repro example() {
  return {.scenario = "election_storm",
          .build_id = "1f2e3d",
          .oracle = "election safety: one leader a term",
          .fingerprint = "00ff00ff00ff00ff",
          .seed = UINT64_MAX,
          .choices = {{"net/n1>n2/delay", {{0, 1}, {17, 12'345'678'901}}},
                      {"random/n1/two words", {{3, UINT64_MAX}}}}};
}

std::string complaint(std::string_view text) {
  const auto repro = parse_repro(text);
  return repro.has_value() ? "none" : repro.error().message;
}

TEST(ReproTest, IsWrittenForPeople) {
  EXPECT_EQ(to_text(example()),
            "keelson-repro 1\n"
            "scenario: election_storm\n"
            "build: 1f2e3d\n"
            "oracle: election safety: one leader a term\n"
            "fingerprint: 00ff00ff00ff00ff\n"
            "seed: 18446744073709551615\n"
            "\n"
            "net/n1>n2/delay 0 1\n"
            "net/n1>n2/delay 17 12345678901\n"
            "random/n1/two words 3 18446744073709551615\n");
}

TEST(ReproTest, IsReadAsItWasWritten) {
  const auto read = parse_repro(to_text(example()));
  ASSERT_TRUE(read.has_value()) << read.error().message;
  EXPECT_EQ(*read, example());
}

TEST(ReproTest, KeepsItsLocationAndFaults) {
  Repro repro = example();
  repro.location = "../my system.toml";
  repro.faults = {"kill n1", "aimed_crash n1 after fsync /a: b", "kill n1"};
  EXPECT_EQ(*parse_repro(to_text(repro)), repro);
}

TEST(ReproTest, WritesMarksAsCommentsThatEarlierReleasesSkip) {
  Repro repro = example();
  repro.marks = {.expected = {"raft: a path"}, .required = {"kv: one", "kv: another"}};
  const std::string lines =
      "#+ reaches: raft: a path\n#+ must reach: kv: one\n#+ must reach: kv: another\n";
  EXPECT_NE(to_text(repro).find(lines), std::string::npos);
  EXPECT_EQ(parse_repro(to_text(repro))->marks, repro.marks);
  EXPECT_EQ(parse_repro(to_text(example()) + lines)->marks, repro.marks);
}

TEST(ReproTest, OtherCommentsAreNoMarks) {
  for (const char* comment : {"# reaches: x", "#+", "#+++ a: b", "##+ reaches: x"}) {
    const auto read = parse_repro(to_text(example()) + comment);
    EXPECT_TRUE(read.has_value() && *read == example()) << comment;
  }
  EXPECT_EQ(complaint("keelson-repro 1\nscenario: s\nreaches: x\n"),
            "line 3: write a mark as \"#+ reaches: x\"");
}

TEST(ReproTest, NoMistypedMarkIsDropped) {
  const auto marks_of = [](const char* line) {
    return parse_repro(to_text(example()) + line)->marks;
  };
  for (const char* line : {"#+ must-reach: x", "#+ Must Reach : x", "#+must_reach:x"})
    EXPECT_EQ(marks_of(line).required, std::vector<std::string>{"x"}) << line;
  for (const char* line : {"#+ must reach x", "#+ must reach:", "#+ reach: x"})
    EXPECT_EQ(marks_of(line).expected, std::vector<std::string>{line + 3}) << line;
}

TEST(ReproTest, MayBeEditedByHand) {
  const auto read = parse_repro(
      "keelson-repro 1\r\n# why it fails\nseed: 1\nscenario: swarm\n\n# later first\n"
      "a 9 1\n\na 2 5");
  ASSERT_TRUE(read.has_value()) << read.error().message;
  EXPECT_EQ(read->scenario, "swarm");
  EXPECT_EQ(read->choices.at("a"), (std::vector<Choice>{{2, 5}, {9, 1}}));
}

TEST(ReproTest, ErrorsNameTheLine) {
  const std::string head = "keelson-repro 1\nscenario: s\n\n";
  for (const char* const text : {"", "keelson-repro 2\n", "keelson-repro 1\rscenario: a\r"}) {
    EXPECT_EQ(complaint(text),
              "line 1: a repro file begins with \"keelson-repro 1\", and then LF or CRLF");
  }
  EXPECT_EQ(complaint("keelson-repro 1\nseed: 1\n\n"),
            "line 3: the headers end without a scenario");
  EXPECT_EQ(complaint("keelson-repro 1\ncolour: red\n\n"), "line 2: unknown header \"colour\"");
  EXPECT_EQ(complaint("keelson-repro 1\nseed: 1\nseed: 2\n"), "line 3: a second \"seed\"");
  EXPECT_EQ(complaint("keelson-repro 1\nseed: -1\n"), "line 2: the seed is not a number");
  EXPECT_EQ(complaint("keelson-repro 1\na 0 1\n"),
            "line 2: neither a header (\"name: value\") nor the empty line that ends them");
  EXPECT_EQ(complaint(head + "a 1\n"), "line 4: a choice is \"stream nth value\"");
  EXPECT_EQ(complaint(head + "a b 1 x\n"), "line 4: nth and value of a choice are decimal numbers");
  EXPECT_EQ(complaint(head + "a 0 18446744073709551616\n"),
            "line 4: nth and value of a choice are decimal numbers");
  EXPECT_EQ(complaint(head + "a 0 1\nb 0 1\na 0 2\n"), "line 6: a second choice \"a 0\"");
}

TEST(ReproTest, AllHeadersSurviveOtherLineEndsBlanksAndEmptyLines) {
  Repro repro{.scenario = "a b.toml", .seed = 3, .choices = {{"plan/a: b", {{1, 2}}}}};
  repro.landmarks = {"Makefile", "my src", "caf\xe9"};
  repro.folder = "/app";
  repro.played = {{"at 1s: kill n1"}, {"bad_disk"}, {"preemption"}};
  repro.script = {{"at 2s: kill n1", "0s later: kill n2"}, {"bad_clocks"}, {"bad_network"}};
  repro.rates = {{"script", {14, 20}}};
  repro.passes_with = {{"plan/a: b", {{1, 0}}}};
  for (const std::string end : {"\n", "\r\n", "\r\r\n", " \t\n", "\n\n", "\n    "}) {
    std::string text = end;
    for (const char each : to_text(repro)) text += each == '\n' ? end : std::string(1, each);
    const Result<Repro> parsed = parse_repro(text);
    ASSERT_TRUE(parsed) << parsed.error().message;
    EXPECT_EQ(*parsed, repro) << text;
  }
  EXPECT_EQ(complaint("keelson-repro 1\nrate: script 21/20\n"),
            "line 2: a rate is like \"script 14/20\"");
}

}  // namespace
}  // namespace keelson::sim
