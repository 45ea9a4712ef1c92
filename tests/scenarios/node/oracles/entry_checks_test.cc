#include "scenarios/node/oracles/entry_checks.h"

#include <gtest/gtest.h>

namespace keelson::scenarios {
namespace {

struct LoggedEntry {
  std::uint64_t group;
  kv::Command command;
};

// A faulty node does all that it is asked. The nth entry has the stamp n.
std::string fault_of(const std::vector<LoggedEntry>& entries) {
  Report report;
  EntryChecks checks(report);
  std::map<std::uint64_t, std::uint64_t> indexes;
  kv::Timestamp at;
  for (const auto& [group, command] : entries) {
    at = at.next();
    raft::Entry entry{.term = raft::Term(1),
                      .index = raft::LogIndex(++indexes[group]),
                      .kind = raft::EntryKind::command,
                      .data = kv::encode_command(command)};
    kv::set_stamp(entry.data, {at, {}});
    const Bytes result = std::holds_alternative<kv::Batch>(command)
                             ? encode(kv::BatchResult{kv::BatchOutcome{true, 0, at.value}})
                             : encode(kv::CommandResult{kv::CommandResult::Status::done, at});
    (void)checks.on_result(GroupId(group), entry, result, {});
  }
  const auto& failure = report.failure();
  return failure ? failure->fingerprint : "entries/";
}

TEST(EntryChecksTest, EachWrongDecisionIsNamed) {
  const std::vector<kv::Mutation> put{{"k", "v"}};
  const std::vector<kv::Condition> is_absent{{"k", kv::Condition::Kind::absent}};
  const LoggedEntry write{1, kv::Batch{.mutations = put}};
  const LoggedEntry forwarded{1, kv::Batch{.token = "own", .mutations = put}};
  const LoggedEntry retried{1, kv::Batch{.token = Bytes(17, 'b'), .mutations = put}};
  const LoggedEntry ask{1, kv::Batch{.conditions = is_absent}};
  const LoggedEntry begin{0, kv::Prepare{"t", {}, {GroupId(0), GroupId(1)}, {}, {}, {}, {}}};
  const LoggedEntry lock{1, kv::Prepare{"t", {}, {}, {}, {}, {}, put}};
  const LoggedEntry read_lock{1, kv::Prepare{"t", {}, {}, {}, {}, is_absent, {}}};
  const LoggedEntry commit{0, kv::Decide{"t"}};
  const LoggedEntry finish{1, kv::Finish{"t", kv::Timestamp(3)}};
  const LoggedEntry abort{1, kv::Finish{"t", {}}};
  const LoggedEntry forget{0, kv::Forget{"t"}};
  const LoggedEntry fence{1, kv::FenceRange{7, {"a", "z"}}};
  const LoggedEntry copy{2, kv::ReceiveRows{7, {"a", "z"}, {{"k", {"v", 1}}}}};
  const LoggedEntry own{2, kv::OwnRange{7}};
  const std::vector<std::pair<std::vector<LoggedEntry>, std::string>> cases{
      {{begin, lock, commit, finish, lock, forget, abort, write}, ""},
      {{read_lock, ask}, ""},
      {{retried, retried}, ""},
      {{forwarded, forwarded}, "a batch is applied although it already had an outcome"},
      {{write, fence, copy, own, copy, own, {2, write.command}}, ""},
      {{write, ask}, "a condition has a wrong outcome"},
      {{begin, lock, commit, finish, ask}, "a condition has a wrong outcome"},
      {{lock, ask}, "a command passes a lock"},
      {{read_lock, write}, "a command passes a lock"},
      {{commit}, "a transaction commits although it was given up"},
      {{begin, lock, abort, commit}, "a transaction commits without all of its locks"},
      {{begin, lock, commit, begin, commit}, "a transaction commits at two times"},
      {{begin, lock, commit, abort}, "a group is told a wrong decision"},
      {{begin, lock, finish}, "a group is told a wrong decision"},
      {{begin, lock, commit, forget}, "a commit is forgotten too early"},
      {{read_lock, fence}, "a fence ignores a lock"},
      {{fence, write}, "a group serves a key that it does not own"},
      {{write, write, fence, copy, own}, "a move has changed the shard's rows"}};
  for (const auto& [entries, fault] : cases) EXPECT_EQ(fault_of(entries), "entries/" + fault);
}

}  // namespace
}  // namespace keelson::scenarios
