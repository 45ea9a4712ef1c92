// A node that sends a batch again never makes it act twice.
#include "core/coordinator/batch_sendings.h"

#include <gtest/gtest.h>

#include "core/kv/tokens.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

TEST(BatchSendingsTest, TheNextSendingFollowsFromTheEarlierOnes) {
  using Leader = kv::BatchSendings::Leader;
  using enum kv::BatchSendings::Leader;
  constexpr auto kLost = ErrorCode::connection_lost;
  constexpr auto kTooOld = kv::kTokenIsForgotten;
  const struct {
    std::vector<std::pair<Leader, ErrorCode>> failed;  // The nth is sent at the time n.
    Leader next;
    std::string sending;
  } cases[] = {{{}, self, "0"},
               {{}, peer, "1"},
               {{{self, kLost}}, peer, "1"},
               {{{peer, kLost}, {peer, ErrorCode::not_leader}}, self, "1"},
               {{{peer, ErrorCode::not_leader}, {peer, kLost}}, peer, "2"},
               {{{peer, kTooOld}}, peer, "2"},
               {{{peer, kTooOld}, {peer, kTooOld}}, peer, "0"},
               {{{peer, kTooOld}, {peer, kTooOld}, {peer, kLost}}, peer, "asks"}};
  for (const auto& one : cases) {
    kv::BatchSendings sendings;
    kv::Timestamp now(1);
    for (const auto& [leader, code] : one.failed) {
      sendings.next(leader, std::exchange(now, now.next()));
      EXPECT_EQ(sendings.on_failure(code), code == kTooOld);
    }
    const auto [only_asks, first_sent] = sendings.next(one.next, now);
    EXPECT_EQ(only_asks ? "asks" : std::to_string(first_sent.value), one.sending) << &one - cases;
  }
}

class TinyRing : public KnobSource {
  bool is_small(std::string_view knob) override { return knob == kv::kTokensRemembered.name; }
};

struct LostAnswer {
  int other_writes;
  std::int64_t clock_step_ms = 0;  // The follower's clock steps before it forwards the delete.
  bool do_others_restart = false;
};

// A follower forwards a delete and loses the answer, while the key is written anew. Returns whether
// the follower learns the outcome.
bool delete_beside_newer_writes(const LostAnswer& events) {
  const TinyRing ring;
  NodeConfig config = scenarios::scenario_config(3, 1);
  config.request_timeout = 10s;  // The follower then waits out the cut (leader_patience.h).
  WorldOfNodes nodes(config);
  const std::size_t leader = nodes.elect();
  const std::size_t follower = 1 + leader % 3;
  const auto machine = [&](std::size_t node) -> auto& {
    return nodes.cluster().machine(node);
  };
  const auto soon = [&](std::size_t node) { return Deadline::in(machine(node).clock(), 20s); };
  machine(follower).clock().step_wall(events.clock_step_ms);
  nodes.run_for(1s);
  for (const auto other : {leader, 1 + follower % 3})
    nodes.world().network().cut(machine(other), machine(follower));
  std::optional<Result<kv::BatchOutcome>> answer;
  nodes.begin_on(follower, [&](Node& node) {
    answer = node.coordinator().execute({"delete", {}, {{"k", std::nullopt}}}, soon(follower));
  });
  nodes.run_for(100ms);
  for (int i = 0; i < events.other_writes; ++i) {
    EXPECT_TRUE(nodes.on(leader, [&](Node& node) {
      return node.coordinator().execute({std::to_string(i), {}, {{"k", "new"}}}, soon(leader));
    }));
  }
  nodes.run_for(2s);  // The connection times out.
  for (const auto other : {leader, 1 + follower % 3})
    EXPECT_TRUE(nodes.on(other, [](Node& node) { return node.state().make_durable(); }));
  if (events.do_others_restart) {
    for (const auto other : {leader, 1 + follower % 3}) machine(other).kill();
    nodes.cluster().start();
  }
  nodes.world().network().heal_all();
  CHECK(nodes.world().run_until([&] { return answer.has_value(); }, nodes.world().now() + 20s));
  EXPECT_TRUE(nodes.on(follower, [&](Node& node) {
    return node.coordinator().get({"k"}, soon(follower))->front().has_value();
  }));
  EXPECT_TRUE(*answer ? (*answer)->applied : answer->error().code == ErrorCode::timed_out);
  return answer->has_value();
}

TEST(BatchSendingsTest, AForgottenBatchHasAnUnknownOutcomeAndDoesNotActAgain) {
  for (const int writes : {2, 20}) {
    const LostAnswer cases[] = {{writes},
                                {writes, 86'400'000},
                                {writes, -86'400'000},
                                {.other_writes = writes, .do_others_restart = true}};
    for (const LostAnswer& one : cases) {
      SCOPED_TRACE(&one - cases);
      EXPECT_EQ(delete_beside_newer_writes(one), writes == 2);
    }
  }
}

// The way to the leader takes longer than the ring of tokens lasts, so the batch goes undated.
TEST(BatchSendingsTest, ANodeOnlyAsksWhatBecameOfAnUndatedBatch) {
  for (const int later_writes : {0, 20}) {
    SCOPED_TRACE(later_writes);
    const TinyRing ring;
    NodeConfig config = scenarios::scenario_config(3, 1);
    config.request_timeout = 10s;
    WorldOfNodes nodes(config);
    const std::size_t leader = nodes.elect();
    const std::size_t follower = 1 + leader % 3;
    sim::Machine& near = nodes.cluster().machine(leader);
    sim::Machine& far = nodes.cluster().machine(follower);
    int writes = 0;
    const auto write_and_read = [&] {
      return nodes.on(leader, [&](Node& node) {
        const Deadline soon = Deadline::in(near.clock(), 5s);
        EXPECT_TRUE(
            node.coordinator().execute({std::to_string(++writes), {}, {{"other", "v"}}}, soon));
        return node.coordinator().get({"k"}, soon)->front();
      });
    };
    nodes.run_for(1s);
    nodes.world().network().clog(far, near, 100ms);
    nodes.world().network().clog(near, far, 100ms);
    std::optional<Result<kv::BatchOutcome>> answer;
    nodes.begin_on(follower, [&](Node& node) {
      answer =
          node.coordinator().execute({"mine", {}, {{"k", "v"}}}, Deadline::in(far.clock(), 20s));
    });
    std::optional<kv::VersionedValue> written;
    while (!written && writes < 5000) written = write_and_read();
    ASSERT_TRUE(written);
    for (int i = 0; i < later_writes; ++i) write_and_read();
    ASSERT_FALSE(answer);
    nodes.world().network().reset_connections(near, far, 1'000'000);
    nodes.world().network().heal_all();
    ASSERT_TRUE(
        nodes.world().run_until([&] { return answer.has_value(); }, nodes.world().now() + 30s));
    EXPECT_TRUE(far.marks().counts().contains("kv: asked for the outcome of an undated batch"));
    EXPECT_EQ(answer->has_value(), later_writes == 0);
    EXPECT_TRUE(*answer ? (*answer)->version == written->version
                        : answer->error().code == ErrorCode::timed_out);
    EXPECT_EQ(write_and_read()->version, written->version);
  }
}

}  // namespace
}  // namespace keelson
