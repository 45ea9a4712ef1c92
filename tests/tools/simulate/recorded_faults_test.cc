#include "tools/tester/recorded_faults.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace keelson::simulate {
namespace {

constexpr KnownLeader kLeads = KnownLeader::itself;
constexpr KnownLeader kFollows = KnownLeader::another;
constexpr KnownLeader kNoLeader = KnownLeader::none;

RecordedProcess recorded_node(std::size_t number, std::map<std::int64_t, KnownLeader> changes) {
  RecordedProcess process;
  process.node = number - 1;
  process.election_timeout_ms = 1000;
  process.report.end_ms = 100'000;
  process.leader_changes = std::move(changes);
  return process;
}

RecordedProcess killed_at(std::int64_t ms, RecordedProcess process) {
  process.report.was_killed = true;
  process.report.end_ms = ms;
  return process;
}

RecordedProcess paused_at(std::int64_t ms, RecordedProcess process) {
  process.report.pauses.push_back({.at_ms = ms, .span = std::chrono::seconds(5)});
  return process;
}

std::string faults_in(const std::vector<RecordedProcess>& processes) {
  std::string text;
  for (const RecordedFault& fault : find_faults(processes)) {
    text += fmt::format("{} {} n{} {}-{};", scenarios::name_of(fault.kind),
                        fault.hit_leader ? "leader" : "follower", fault.node + 1, fault.at_ms,
                        fault.end_ms);
  }
  return text;
}

TEST(RecordedFaultsTest, ACutBeginsOneTimeoutBeforeTheNodeNoticesIt) {
  const auto successor = recorded_node(2, {{300, kFollows}, {1429, kNoLeader}, {1430, kLeads}});
  for (const std::int64_t healed_ms : {2100, 3530, 3550, 60'000}) {
    const auto cut = recorded_node(1, {{300, kLeads}, {1540, kNoLeader}, {healed_ms, kFollows}});
    EXPECT_EQ(faults_in({cut, successor}), fmt::format("isolate leader n1 540-{};", healed_ms));
  }
}

TEST(RecordedFaultsTest, ALeaderOrAFollowerShowsThatAnotherNodeIsCutOff) {
  const auto cut = recorded_node(1, {{300, kFollows}, {5000, kNoLeader}});
  for (const KnownLeader witness : {kLeads, kFollows}) {
    EXPECT_EQ(faults_in({cut, recorded_node(2, {{300, witness}})}),
              "isolate follower n1 4000-100000;");
  }
}

TEST(RecordedFaultsTest, AnElectionIsNoCut) {
  const auto leader = recorded_node(1, {{300, kLeads}});
  for (const std::int64_t elected_ms : {2950, 3300, 5500}) {
    const auto early =
        recorded_node(2, {{300, kFollows}, {2000, kNoLeader}, {elected_ms + 100, kFollows}});
    const auto late = recorded_node(3, {{300, kFollows}, {2900, kNoLeader}, {elected_ms, kLeads}});
    EXPECT_EQ(faults_in({killed_at(1000, leader), early, late}), "kill leader n1 1000-100000;");
    EXPECT_EQ(faults_in({paused_at(1000, leader), early, late}), "pause leader n1 1000-6000;");
  }
}

TEST(RecordedFaultsTest, TheStormHasTheLastFaultHoweverLongTheRecordingsGoOn) {
  const std::map<std::int64_t, std::int64_t> start_by_kill = {
      {1000, 0}, {50'000, 36'000}, {100'000, 86'000}};
  for (const auto& [kill_ms, start_ms] : start_by_kill) {
    const std::vector processes = {killed_at(kill_ms, recorded_node(1, {})), recorded_node(2, {})};
    EXPECT_EQ(start_of_last_faults(processes, find_faults(processes), 16'000), start_ms);
  }
}

}  // namespace
}  // namespace keelson::simulate
