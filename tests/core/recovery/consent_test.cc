// Compares the plan that an operator has read with the one that the order finds.
#include "core/recovery/consent.h"

#include <gtest/gtest.h>

#include "core/kv/rows.h"
#include "core/recovery/doubts.h"

namespace keelson::recovery::consent_test {

GroupPlan losing(Loss loss, std::vector<kv::KeyRange> rows = {}, std::uint64_t index = 10,
                 std::uint64_t term = 2) {
  return {.group = GroupId(1),
          .founder = NodeId(1),
          .last_index = raft::LogIndex(index),
          .loss = loss,
          .greatest_loss = std::move(rows),
          .last_term = raft::Term(term)};
}

GroupPlan while_measuring(GroupPlan plan) {
  plan.is_being_measured = true;
  return plan;
}

std::optional<ErrorCode> refusal_of(const GroupPlan& now, const std::vector<Consent>& consents) {
  Plan planned;
  planned.groups = {now};
  const auto checked = check_consent(planned, consents);
  return checked ? std::nullopt : std::optional(checked.error().code);
}

TEST(ConsentTest, AnOrderLosesNoMoreThanItsPlan) {
  const kv::KeyRange cat = range_of_key("cat");
  const kv::KeyRange dog = range_of_key("dog");
  const GroupPlan writes = losing(Loss::latest_writes);
  const GroupPlan one_row = losing(Loss::damaged_rows, {cat});
  const GroupPlan any_row = losing(Loss::damaged_rows, {{kv::first_user_key({}), {}}});
  const GroupPlan group = losing(Loss::whole_group, {{}}, 0, 0);
  constexpr auto kRefused = ErrorCode::conflict;
  const struct {
    const char* name;
    GroupPlan read;
    GroupPlan now;
    std::optional<ErrorCode> refusal = {};
  } cases[] = {
      {"the same writes", writes, writes},
      {"a longer log", writes, losing(Loss::latest_writes, {}, 11)},
      {"a shorter log", writes, losing(Loss::latest_writes, {}, 9), kRefused},
      {"a later outage", writes, losing(Loss::latest_writes, {}, 11, 3), kRefused},
      {"new damage", writes, losing(Loss::latest_writes, {cat}), kRefused},
      {"no replica is left", writes, group, kRefused},
      {"the same row", one_row, losing(Loss::damaged_rows, {cat}, 12, 3)},
      {"no row after all", one_row, losing(Loss::damaged_rows)},
      {"another row", one_row, losing(Loss::damaged_rows, {dog}), kRefused},
      {"a further row", one_row, losing(Loss::damaged_rows, {cat, dog}), kRefused},
      {"also writes", one_row, losing(Loss::latest_writes, {cat}), kRefused},
      {"a restart", one_row, while_measuring(any_row), ErrorCode::timed_out},
      {"unmeasured twice", while_measuring(any_row), while_measuring(any_row),
       ErrorCode::timed_out},
      {"unmeasured, then a row", while_measuring(any_row), one_row, kRefused},
      {"unmeasured, then any row", while_measuring(any_row), any_row, kRefused},
      {"unmeasured, then no row", while_measuring(any_row), losing(Loss::damaged_rows)},
      {"measured as any row", any_row, one_row},
      {"any row is not the group", any_row, group, kRefused},
      {"the whole group", group, group},
      {"a replica has returned", group, writes},
  };
  for (const auto& one : cases) {
    const auto consent = parse_consent(to_string(consent_to(one.read)));
    ASSERT_EQ(consent, consent_to(one.read)) << one.name;
    EXPECT_EQ(refusal_of(one.now, {consent.value_or(Consent())}), one.refusal) << one.name;
  }
}

TEST(ConsentTest, ThePlanOfAnotherGroupPermitsNothing) {
  EXPECT_EQ(refusal_of(losing(Loss::nothing), {{GroupId(2), Loss::whole_group}}),
            ErrorCode::conflict);
}

TEST(ConsentTest, AMalformedTextIsNoPlan) {
  EXPECT_TRUE(parse_consent("g1:2:3:4:af"));
  for (const char* const text : {"", "g", "g1:2:3:4", "g1:2:3:4:", "g1:2:3:4:af:", "n1:2:3:4:af",
                                 "g1:4:3:4:af", "g1:2:x:4:af", "g1:2:3:-4:af", "g1:2:3:4:af "}) {
    EXPECT_FALSE(parse_consent(text)) << text;
  }
}

}  // namespace keelson::recovery::consent_test
