#include "core/recovery/fork.h"

#include <gtest/gtest.h>

#include "core/kv/command.h"
#include "core/kv/job_mark.h"
#include "core/raft/log.h"

namespace keelson::recovery::fork_test {

using raft::Epoch;
using raft::LogIndex;
using raft::Term;

struct Step {
  std::uint64_t term = 1;
  kv::Command command = kv::RaiseCeiling{};
};

kv::Batch put(const char* key, Bytes token = {}) {
  return {.token = std::move(token), .mutations = {{key, "value"}}};
}

raft::Log log_of(const std::vector<Step>& steps, raft::LogStart start = {},
                 std::set<LogIndex> damaged = {}) {
  std::vector<raft::Entry> entries;
  for (const Step& step : steps) {
    entries.push_back({Term(step.term), LogIndex(start.index.value + entries.size() + 1),
                       raft::EntryKind::command, kv::encode_command(step.command)});
  }
  return raft::Log(start, std::move(entries), std::move(damaged));
}

bool has_more(const std::vector<Step>& founder, const raft::Log& log, std::uint64_t applied = 7) {
  const Fork fork{GroupId(0), Epoch(1025), term_ends_of(log_of(founder)), kv::Timestamp(7)};
  return has_writes_beyond(fork, log, kv::Timestamp(applied),
                           [](BytesView key) { return key == "client"; });
}

const Step kWrite{1, put("client")};

TEST(ForkTest, OnlyAClientsWriteBeyondTheFoundersLogCounts) {
  EXPECT_FALSE(has_more({kWrite}, log_of({kWrite})));
  EXPECT_FALSE(has_more({kWrite, kWrite}, log_of({kWrite})));
  EXPECT_FALSE(has_more({kWrite}, log_of({kWrite, {2}, {2, put("own")}, {2, kv::Forget{"t"}}})));
  EXPECT_TRUE(has_more({kWrite}, log_of({kWrite, kWrite, {2}})));
  EXPECT_TRUE(has_more({}, log_of({kWrite})));
}

TEST(ForkTest, TheWriteOfAJobDoesNotCount) {
  Bytes token = kv::own_token("0123456789abcdef");
  EXPECT_TRUE(has_more({{1}}, log_of({{1}, {1, put("client", token)}})));
  kv::mark_as_job(token);
  EXPECT_FALSE(has_more({{1}}, log_of({{1}, {1, kv::Finish{token, kv::Timestamp(9)}}})));
  EXPECT_FALSE(has_more({{1}}, log_of({{1}, {1, put("client", token)}})));
}

TEST(ForkTest, TheLogsMayHaveParted) {
  // The founder has led on alone, and has the longer log.
  EXPECT_TRUE(has_more({{1}, {1}, {1}, {1}}, log_of({{1}, {2, put("client")}})));
  // A later leader has committed the write that the founder's term had replaced.
  EXPECT_TRUE(has_more({{1}, {2}}, log_of({{1}, kWrite, {3}})));
  EXPECT_FALSE(has_more({{1}, kWrite, {2}}, log_of({{1}, kWrite, {3}})));
  // This is the tail of a deposed leader.
  EXPECT_FALSE(has_more({{1}, {2}}, log_of({{1}, kWrite, kWrite})));
}

TEST(ForkTest, ATransactionCountsByWhatItHasPrepared) {
  const auto prepare = [](const char* key) {
    kv::Prepare command{};
    command.transaction = "t";
    command.mutations = put(key).mutations;
    return Step{1, command};
  };
  const Step commit{1, kv::Finish{"t", kv::Timestamp(9)}};
  EXPECT_TRUE(has_more({{1}}, log_of({{1}, prepare("client"), commit})));
  EXPECT_FALSE(has_more({{1}}, log_of({{1}, prepare("own"), commit})));
  EXPECT_TRUE(has_more({prepare("client")}, log_of({prepare("client"), commit})));
  EXPECT_FALSE(
      has_more({prepare("client")}, log_of({prepare("client"), {1, kv::Finish{"t", {}}}})));
}

TEST(ForkTest, AReplicaInDoubtIsKept) {
  const raft::LogStart cut{LogIndex(50), Term(2)};
  EXPECT_FALSE(has_more({kWrite}, log_of({{2}}, cut), /*applied=*/7));
  EXPECT_TRUE(has_more({kWrite}, log_of({{2}}, cut), /*applied=*/8));
  EXPECT_TRUE(has_more({{1}}, log_of({{1}, {1}}, {}, /*damaged=*/{LogIndex(2)})));
}

TEST(ForkTest, AReplicaIsJudgedByTheLastAttemptToLeaveItsEpoch) {
  const GroupId group(0);
  const Term old(3);
  const Term later = raft::first_term_of(Epoch(2049));
  std::vector<Fork> forks;
  EXPECT_TRUE(add_fork(forks, {group, Epoch(1025), {{old, LogIndex(5)}}}));
  EXPECT_TRUE(add_fork(forks, {group, Epoch(2049), {{old, LogIndex(6)}}}));
  EXPECT_FALSE(add_fork(forks, {group, Epoch(1025), {{old, LogIndex(5)}}}));
  EXPECT_TRUE(add_fork(forks, {group, Epoch(3073), {{later, raft::first_index_of(Epoch(2049))}}}));
  ASSERT_EQ(forks.size(), 2);
  EXPECT_EQ(fork_for(forks, group, old, old), &forks[0]);
  EXPECT_EQ(fork_for(forks, group, later, later), &forks[1]);
  EXPECT_EQ(fork_for(forks, group, later, old), nullptr) << "it has entered that epoch";
  EXPECT_EQ(fork_for(forks, GroupId(1), old, old), nullptr);
}

}  // namespace keelson::recovery::fork_test
