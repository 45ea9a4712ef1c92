#include "scenarios/base/faults/fault_table.h"

#include <gtest/gtest.h>

#include <tuple>

#include "scenarios/base/faults/fault_sentences.h"
#include "scenarios/base/words.h"
#include "sim/world.h"

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

TEST(FaultTableTest, EachRowHasItsOwnNameAndAllThatItsAgentNeeds) {
  for (const FaultRow& row : fault_table()) {
    EXPECT_EQ(find_fault(row.name), &row) << row.name;
    const bool is_of_nemesis = row.agent == FaultRow::Agent::nemesis;
    EXPECT_EQ(row.begin != nullptr, is_of_nemesis) << row.name;
    EXPECT_EQ(row.most > 0s, is_of_nemesis && row.has(FaultRow::delays | FaultRow::jumps))
        << row.name;
    EXPECT_GE(row.nodes_needed, row.targets_among(1)) << row.name;
  }
  EXPECT_EQ(find_fault("meteor"), nullptr);
}

TEST(FaultTableTest, TheConstantFunctionsAgreeWithTheTable) {
  for (std::size_t number = 0; number < kFaultKinds; ++number) {
    const auto kind = static_cast<FaultKind>(number);
    EXPECT_EQ(damages_durable_data(kind), row_of(kind).has(FaultRow::damages));
    EXPECT_EQ(is_about_files(kind), row_of(kind).has(FaultRow::written_file | FaultRow::any_file));
  }
}

TEST(FaultEventTest, AFaultHasTheIdentityThatReleasesStoredAndAPhrase) {
  const std::tuple<FaultEvent, const char*, const char*> table[] = {
      {{.name = "clog", .machines = {"a", "b"}, .amount = 5ms, .length = 9ms},
       "clog a b",
       "clog a b by 5ms for 9ms"},
      {{.name = "full_disk", .machines = {"a"}, .free_bytes = 7},
       "full_disk a",
       "full_disk a with 7 bytes left"},
      {{.name = "rot", .machines = {"a"}, .path = ""}, "rot a in any file", "rot a in any file"},
      {{.name = "clock_jump_all", .amount = 185min}, "clock_jump_all", "clock_jump_all by +3h 5m"},
      {{.name = "action", .machines = {"a"}, .action = "compact"},
       "action compact on a",
       "action compact on a"},
      {{.name = "aimed_kill",
        .machines = {"a"},
        .length = 3ms,
        .site = "after fsync /x for y",
        .visit = 2},
       "aimed_kill a after fsync /x for y",
       "aimed_kill a after fsync /x for y, visit 2, down for 3ms"}};
  for (const auto& [fault, identity, phrase] : table) {
    EXPECT_EQ(identity_of(fault), identity);
    EXPECT_EQ(phrase_of(fault, say), phrase);
  }
}

TEST(FaultEventTest, TheDigestHasTheFieldsButNotTheRemark) {
  const auto digest_of = [](const FaultEvent& fault) {
    sim::Choices choices(1);
    sim::World world(choices);
    record_fault(world, fault);
    return world.trace().digest();
  };
  const std::uint64_t plain = digest_of({.name = "pause"});
  EXPECT_EQ(digest_of({.name = "pause", .remark = "for people"}), plain);
  EXPECT_NE(digest_of({.name = "kill"}), plain);
  EXPECT_NE(digest_of({.name = "pause", .machines = {"a"}}), plain);
  EXPECT_NE(digest_of({.name = "pause", .length = 1ms}), plain);
}

}  // namespace
}  // namespace keelson::scenarios
