#include "core/transport/transport.h"

#include <gtest/gtest.h>

#include <vector>

#include "sim/choices.h"
#include "sim/machine.h"
#include "sim/network/sim_network.h"
#include "sim/world.h"
#include "tests/core/transport/transport_fixture.h"

namespace keelson::raft {
namespace {

using namespace std::chrono_literals;

// --- connections ---

AppendEntries beat(std::uint64_t term, std::uint64_t round) {
  AppendEntries append;
  append.term = Term(term);
  append.round = Round(round);
  return append;
}

TEST_F(TransportTest, TwoNodesShareOneConnectionInBothDirections) {
  ASSERT_TRUE(connect());
  send(1, 2, GroupId(3));
  send(2, 1, GroupId(0));
  world_.run_for(10ms);
  ASSERT_EQ(endpoint(2).received.size(), 1u);
  EXPECT_EQ(endpoint(2).received[0].from, NodeId(1));
  EXPECT_EQ(endpoint(2).received[0].group, GroupId(3));
  EXPECT_EQ(endpoint(2).received[0].message, ping());
  ASSERT_EQ(endpoint(1).received.size(), 1u);
  EXPECT_EQ(world_.network().live_connections(machine(1)), 1u);
  EXPECT_EQ(world_.network().live_connections(machine(2)), 1u);
}

// Nodes that wait for a cluster do this until they have a session.
TEST_F(TransportTest, NodesThatKeepAskingWhoListensStillDial) {
  for (const std::size_t number : {1, 2}) {
    machine(number).spawn("seeker", [this, number](Env& env) {
      env.scheduler.sleep_for(1s + 100ms * number);
      for (int round = 0; round < 100; ++round) {
        if (round < 10 || !connected(number, 3 - number)) {
          (void)endpoint(number).transport.identify(address(3 - number),
                                                    Deadline::in(env.clock, 1s));
        }
        env.scheduler.sleep_for(300ms);
      }
    });
  }
  world_.run_for(15s);
  EXPECT_TRUE(connected(1, 2) && connected(2, 1));
}

TEST_F(TransportTest, AnIdleConnectionStaysUpByPings) {
  ASSERT_TRUE(connect());
  world_.run_for(60s);
  EXPECT_TRUE(connected(1, 2) && connected(2, 1));
}

TEST_F(TransportTest, APeerThatHasFallenSilentIsGivenUpAndFoundAgain) {
  ASSERT_TRUE(connect());
  world_.network().cut(machine(2), machine(1));
  world_.run_for(10s);
  EXPECT_FALSE(connected(1, 2));
  world_.network().heal(machine(2), machine(1));
  EXPECT_TRUE(connect());
}

TEST_F(TransportTest, ARestartedPeerTakesTheOldConnectionsPlace) {
  ASSERT_TRUE(connect());
  for (const std::size_t victim : {1, 2}) {
    machine(victim).crash();
    machine(victim).restart();
    ASSERT_TRUE(world_.run_until(
        [&] { return endpoints_[victim - 1] != nullptr && connected(victim, 3 - victim); },
        world_.now() + 20s));
    send(victim, 3 - victim, GroupId(0));
    ASSERT_TRUE(world_.run_until([&] { return !endpoint(3 - victim).received.empty(); },
                                 world_.now() + 1s));
    endpoint(3 - victim).received.clear();
  }
}

TEST_F(TransportTest, EitherSideSoonReportsAKilledPeerAndWhetherItUsedLeases) {
  for (const std::size_t victim : {1, 2}) {
    machine(victim).kill();
    for (const bool may_use_leases : {false, true}) {
      TransportOptions options;
      options.may_use_leases = may_use_leases;
      start(victim, options);
      ASSERT_TRUE(connect());
      world_.run_for(10s);
      std::optional<bool>& reported = endpoint(3 - victim).refuser_may_use_leases;
      reported.reset();
      machine(victim).kill();
      world_.run_for(150ms);
      EXPECT_EQ(reported, may_use_leases) << victim;
    }
    start(victim, {});
  }
}

TEST_F(TransportTest, ACallIsAnswered) {
  ASSERT_TRUE(connect());
  std::optional<Result<Bytes>> result;
  call("question", 1s, result);
  world_.run_for(100ms);
  ASSERT_TRUE(result && result->has_value());
  EXPECT_EQ(**result, "QUESTION");
}

TEST_F(TransportTest, ACallBeforeThereIsAConnectionSurelyDidNotHappen) {
  machine(2).kill();
  world_.run_for(1s);
  std::optional<Result<Bytes>> result;
  call("question", 1s, result);
  world_.run_for(2s);
  ASSERT_TRUE(result && !result->has_value());
  EXPECT_EQ(result->error().code, ErrorCode::unavailable);
}

TEST_F(TransportTest, ACallWhosePeerDiesMayHaveHappened) {
  ASSERT_TRUE(connect());
  std::optional<Result<Bytes>> result;
  call("slow", 30s, result);
  world_.run_for(100ms);
  machine(2).kill();
  world_.run_for(1s);
  ASSERT_TRUE(result && !result->has_value());
  EXPECT_EQ(result->error().code, ErrorCode::connection_lost);
}

TEST_F(TransportTest, CallsBeyondTheLimitWaitOrAreRefusedAtOnce) {
  machine(2).kill();
  TransportOptions options;
  options.incoming_calls_max = 1;
  start(2, options);
  ASSERT_TRUE(connect());
  std::array<std::optional<Result<Bytes>>, 6> results;
  for (auto& result : results) call(&result == results.data() ? "slow" : "next", 30s, result);
  world_.run_for(100ms);
  ASSERT_TRUE(results[5] && !results[4]);
  EXPECT_EQ(results[5]->error().code, ErrorCode::unavailable);
  world_.run_for(2s);
  for (std::size_t i = 0; i < 5; ++i) EXPECT_TRUE(results[i] && results[i]->has_value()) << i;
}

TEST_F(TransportTest, ACallThatTakesTooLongTimesOut) {
  ASSERT_TRUE(connect());
  std::optional<Result<Bytes>> result;
  call("slow", 1s, result);
  world_.run_for(1100ms);
  ASSERT_TRUE(result && !result->has_value());
  EXPECT_EQ(result->error().code, ErrorCode::timed_out);
}

// --- versions, secrets, strangers ---

class TermsTest : public TransportTest {
 protected:
  TermsTest() {
    world_.trace().set_listener([this](const sim::TraceEvent& event) {
      log_.push_back(std::string(event.detail));
    });
  }
  ~TermsTest() override { world_.trace().set_listener({}); }

  void restart(std::size_t number, const TransportOptions& given) {
    machine(number).kill();
    start(number, given);
  }
  static TransportOptions with_secret(const Bytes& secret) {
    TransportOptions options;
    options.secret = secret;
    return options;
  }
  static TransportOptions up_to_version(std::uint32_t version) {
    TransportOptions options;
    options.version_max = version;
    return options;
  }
  // How many lines of the logs hold the text.
  std::size_t logged(const std::string& text) const {
    std::size_t count = 0;
    for (const std::string& line : log_) count += line.find(text) != std::string::npos;
    return count;
  }

  std::vector<std::string> log_;
};

TEST_F(TermsTest, BothUseTheHighestVersionThatBothSpeak) {
  ASSERT_TRUE(connect());
  EXPECT_EQ(endpoint(1).transport.version_of(NodeId(2)), kProtocolVersionMax);
  restart(2, up_to_version(kProtocolVersionMin));
  world_.run_for(100ms);
  ASSERT_TRUE(connect());
  EXPECT_EQ(endpoint(1).transport.version_of(NodeId(2)), kProtocolVersionMin);
  EXPECT_EQ(endpoint(2).transport.version_of(NodeId(1)), kProtocolVersionMin);
  machine(1).spawn("sender", [this](Env&) {
    endpoint(1).transport.send(NodeId(2), GroupId(4),
                               beat(1, 1));
  });
  world_.run_for(100ms);
  ASSERT_EQ(endpoint(2).received.size(), 1U);  // In a frame that version 1 knows.
  EXPECT_EQ(endpoint(2).received[0].group, GroupId(4));
}

TEST_F(TermsTest, AHeartbeatAndItsAnswerTravelInFramesOfMany) {
  ASSERT_TRUE(connect());
  machine(1).spawn("sender", [this](Env&) {
    for (std::uint64_t group = 0; group < 100; ++group) {
      endpoint(1).transport.send(NodeId(2), GroupId(group),
                                 beat(1, group));
    }
  });
  const auto bytes_before = world_.network().sent(machine(1), machine(2)).bytes;
  world_.run_for(100ms);
  ASSERT_EQ(endpoint(2).received.size(), 100U);
  EXPECT_EQ(std::get<AppendEntries>(endpoint(2).received[99].message).round, Round(99));
  EXPECT_LT(world_.network().sent(machine(1), machine(2)).bytes - bytes_before, 1000U);
}

TEST_F(TermsTest, NodesWithOneSecretFindEachOtherAndSealWhatTheySay) {
  for (const std::size_t number : {1, 2}) restart(number, with_secret("sixteen octets and more"));
  world_.run_for(100ms);
  ASSERT_TRUE(connect());
  for (int i = 0; i < 3; ++i) send(1, 2, GroupId(3));
  send(2, 1, GroupId(0));
  world_.run_for(10ms);
  EXPECT_EQ(endpoint(2).received.size(), 3U);
  EXPECT_EQ(endpoint(1).received.size(), 1U);
}

TEST_F(TermsTest, AnotherSecretIsRefusedByBothAndNotSaidAtEveryAttempt) {
  restart(1, with_secret("sixteen octets and more"));
  restart(2, with_secret("sixteen octets and other"));
  world_.run_for(30s);  // Some hundred attempts.
  EXPECT_FALSE(connected(1, 2) || connected(2, 1));
  // Once by who dialled and once by who was dialled, of each.
  EXPECT_EQ(logged("n2 does not prove that it knows the cluster's secret"), 2U);
  EXPECT_EQ(logged("n1 does not prove that it knows the cluster's secret"), 2U);
}

TEST_F(TermsTest, ASecretOnOneSideOnlyIsRefused) {
  restart(2, with_secret("sixteen octets and more"));
  world_.run_for(10s);
  EXPECT_FALSE(connected(1, 2) || connected(2, 1));
  EXPECT_EQ(logged("n1 has no cluster secret, and this node has one"), 2U);
  EXPECT_EQ(logged("n2 has a cluster secret, and this node has none"), 2U);
}

TransportOptions in_cluster(std::uint64_t identity) {
  TransportOptions options;
  options.cluster = ClusterIdentity(identity);
  return options;
}

TEST_F(TermsTest, ADirectoryOfAnotherClusterOfTheSameNameIsRefusedByBoth) {
  restart(1, in_cluster(0xa));
  restart(2, in_cluster(0xb));
  world_.run_for(30s);
  EXPECT_FALSE(connected(1, 2) || connected(2, 1));
  EXPECT_GE(logged("the data directory of n2 is of another cluster that is called 'cluster', too: "
                   "its identity is 000000000000000b, and this one's 000000000000000a"), 1U);
  EXPECT_GE(logged("the data directory of n1 is of another cluster"), 1U);
  EXPECT_EQ(endpoint(1).transport.foreign_peers().at(NodeId(2)), ClusterIdentity(0xb));
  EXPECT_TRUE(endpoint(1).foreign_peers_seen > 0 && endpoint(2).foreign_peers_seen > 0);
  // It was given its own directory.
  restart(2, in_cluster(0xa));
  ASSERT_TRUE(connect());
  EXPECT_TRUE(endpoint(1).transport.foreign_peers().empty());
}

TEST_F(TermsTest, WhoIsInNoClusterYetIsSpokenToUntilItIsInAnother) {
  for (const auto& [joined, stays] : {std::pair(0xa, true), std::pair(0xb, false)}) {
    restart(1, in_cluster(0xa));
    restart(2, {});
    world_.run_for(100ms);
    ASSERT_TRUE(connect());
    machine(2).spawn("join", [this, cluster = ClusterIdentity(joined)](Env&) {
      endpoint(2).transport.enter_cluster(cluster);
    });
    world_.run_for(2ms);
    EXPECT_FALSE(connected(1, 2) && connected(2, 1));  // Its first hello is outdated.
    world_.run_for(5s);
    EXPECT_EQ(connected(1, 2) && connected(2, 1), stays);
  }
}

TEST_F(TermsTest, NothingThatOutgrowsAFrameEndsTheSession) {
  const struct {
    std::size_t body_bytes_max;
    bool arrives;
  } kTable[] = {{6000, true}, {4000, false}};
  Bytes request;
  for (std::size_t i = 0; request.size() < 5000; ++i) request += std::to_string(i);
  AppendEntries append = beat(1, 1);
  append.entries = {{.term = Term(1), .index = LogIndex(1), .data = request}};
  for (const auto& row : kTable) {
    TransportOptions options = with_secret("a secret of sixteen bytes");
    options.frame_bytes_max = 1000;
    options.body_bytes_max = row.body_bytes_max;
    for (const std::size_t number : {1, 2}) restart(number, options);
    ASSERT_TRUE(connect());
    log_.clear();
    std::optional<Result<Bytes>> asked, answered;
    call(request, 1s, asked);
    call("long", 1s, answered);
    machine(1).spawn("sender", [&](Env&) {
      endpoint(1).transport.send(NodeId(2), GroupId(0), append);
    });
    world_.run_for(2s);
    ASSERT_TRUE(asked && answered && *answered);
    EXPECT_EQ(logged("disconnected"), 0U);
    EXPECT_EQ(**answered, row.arrives ? Bytes(5000, 'L') : Bytes());
    ASSERT_EQ(asked->has_value(), row.arrives);
    ASSERT_EQ(endpoint(2).received.size(), row.arrives ? 1U : 0U);
    if (row.arrives) {
      EXPECT_EQ(**asked, request);
      EXPECT_EQ(endpoint(2).received[0].message, Message(append));
    } else {
      EXPECT_EQ(asked->error().code, ErrorCode::invalid_argument);
    }
  }
}

TEST_F(TermsTest, EverySizeAroundTheEndOfAFrameArrives) {
  TransportOptions options;
  options.frame_bytes_max = 100;
  for (const std::size_t number : {1, 2}) restart(number, options);
  ASSERT_TRUE(connect());
  for (std::size_t size = 80; size < 210; ++size) {
    std::optional<Result<Bytes>> result;
    call(Bytes(size, 'a'), 1s, result);
    ASSERT_TRUE(world_.run_until([&] { return result.has_value(); }, world_.now() + 2s));
    ASSERT_TRUE(*result) << size;
    EXPECT_EQ(**result, Bytes(size, 'A'));
  }
}

// Somebody in the place of n2, which says what the test wants it to say.
class StrangerTest : public TermsTest {
 protected:
  StrangerTest() {
    machine(2).kill();
    world_.run_for(1s);
  }

  static Hello hello_of_n2() {
    return {.id = NodeId(2), .incarnation = Incarnation(22), .has_secret = false,
            .nonce = Bytes(16, 'n'), .cluster_id = "cluster"};
  }
  // Answers whatever n1 dials with these octets; n1 sends `reply` after that.
  void answer_with(const Bytes& octets) {
    machine(2).start([octets, this](Env& env) {
      const auto listener = env.network.listen(address(2));
      CHECK(listener.has_value());
      while (true) {
        const auto connection = (*listener)->accept(Deadline::never());
        if (!connection) continue;
        const auto deadline = Deadline::in(env.clock, 2s);
        (void)(*connection)->write(octets, deadline);
        char chunk[256];
        while (true) {
          const auto count = (*connection)->read(chunk, deadline);
          if (!count || *count == 0) break;
        }
        ++refusals_;
      }
    });
    world_.run_for(1s);
  }
  static Bytes greeting(const Hello& hello) {
    Bytes frame;
    append_frame(frame, FrameKind::hello, {}, encode(hello));
    return frame;
  }

  int refusals_ = 0;
};

TEST_F(StrangerTest, APeerOfTheRightNameIsSpokenTo) {
  answer_with(greeting(hello_of_n2()));
  EXPECT_TRUE(connected(1, 2));
}

TEST_F(StrangerTest, AnotherClusterOrNameIsRefused) {
  Hello hello = hello_of_n2();
  hello.cluster_id = "another";
  answer_with(greeting(hello));
  EXPECT_FALSE(connected(1, 2));
  EXPECT_EQ(logged("n2 belongs to cluster 'another', this is 'cluster'"), 1U);
  machine(2).kill();
  hello = hello_of_n2();
  hello.id = NodeId(7);
  answer_with(greeting(hello));
  EXPECT_FALSE(connected(1, 2));
  EXPECT_EQ(logged("expected n2, found n7"), 1U);
  EXPECT_GT(refusals_, 1);
}

TEST_F(StrangerTest, APeerOfAnotherReleaseIsRefusedAndNamedWhileItRuns) {
  const struct {
    std::uint32_t version_min;
    std::uint32_t version_max;
    std::size_t left_out;  // The hellos of earlier releases are shorter.
    std::string said;
  } kTable[] = {{1, 4, 27, "n2 runs 0.1.0, which is too old"},
                {1, 7, 19, "n2 runs 0.3.0 or 0.4.0, which is too old"},
                {1, 10, 8, "n2 runs 0.8.0, which is too old"},
                {1, 11, 0, "n2 runs 0.9.0 or 0.10.0, which is too old"},
                {98, 99, 0, "n2 runs a release with protocol 99, which is too new"}};
  const auto refused = [this] { return endpoint(1).transport.peers_of_other_releases(); };
  for (const auto& row : kTable) {
    Hello hello = hello_of_n2();
    hello.version_min = row.version_min;
    hello.version_max = row.version_max;
    const Bytes whole = encode(hello);
    Bytes frame;
    append_frame(frame, FrameKind::hello, {}, whole.substr(0, whole.size() - row.left_out));
    answer_with(frame);
    world_.run_for(1min);
    EXPECT_FALSE(connected(1, 2));
    EXPECT_GE(logged(row.said), 1U) << row.said;
    EXPECT_TRUE(refused()[NodeId(2)].starts_with(row.said)) << row.said;
    machine(2).kill();
    world_.run_for(30s);
    EXPECT_TRUE(refused().empty());
  }
}

TEST_F(StrangerTest, ANewerPeerMayAppendToItsHelloAndSendWhatMayBePassedOver) {
  Hello hello = hello_of_n2();
  hello.version_max = kProtocolVersionMax + 1;
  Bytes octets;
  append_frame(octets, FrameKind::hello, {}, encode(hello) + "what is to come");
  append_frame(octets, static_cast<FrameKind>(kIgnorableKind), {}, "what is to come");
  answer_with(octets);
  EXPECT_TRUE(connected(1, 2));
}

TEST_F(StrangerTest, AKindOfFrameThatMayNotBePassedOverEndsTheSession) {
  Bytes octets = greeting(hello_of_n2());
  append_frame(octets, static_cast<FrameKind>(kIgnorableKind - 1), {}, "what is to come");
  answer_with(octets);
  EXPECT_FALSE(connected(1, 2));
  EXPECT_EQ(logged("n2 sent a frame of kind 127"), 1U);
}

TEST_F(StrangerTest, APartWithoutAValidLaneEndsTheSession) {
  for (const Bytes& part : {Bytes(), Bytes("\1"), Bytes("\3\3data")}) {
    Bytes octets = greeting(hello_of_n2());
    append_frame(octets, FrameKind::part, {}, part);
    answer_with(octets);
    EXPECT_FALSE(connected(1, 2));
    machine(2).kill();
  }
  EXPECT_GE(logged("n2 sent a part without a valid lane"), 1U);
}

TEST_F(StrangerTest, AHelloCutShortOrWithAFlippedOctetIsRefused) {
  const Bytes sound = greeting(hello_of_n2());
  for (std::size_t at = 0; at < sound.size(); at += 7) {
    Bytes damaged = sound;
    damaged[at] = static_cast<char>(damaged[at] ^ 0x10);
    answer_with(damaged);
    EXPECT_FALSE(connected(1, 2)) << "octet " << at;
    machine(2).kill();
    answer_with(sound.substr(0, at));
    EXPECT_FALSE(connected(1, 2)) << "cut at " << at;
    machine(2).kill();
  }
}

// Keeps what n2 said in a session with n1, and says it again to another n1.
TEST_F(TermsTest, ASessionThatWasListenedToCannotBeSaidAgain) {
  struct Ear : sim::NetworkTap {
    void on_write(const sim::Machine& from, const sim::Machine& to, std::uint64_t,
                  BytesView bytes) override {
      if (from.name() == "n1" && to.name() == "n2") heard += bytes;
    }
    void on_read(const sim::Machine&, const sim::Machine&, std::uint64_t, BytesView) override {}
    Bytes heard;
  } ear;
  world_.network().set_tap(&ear);
  for (const std::size_t number : {1, 2}) restart(number, with_secret("sixteen octets and more"));
  world_.run_for(100ms);
  ASSERT_TRUE(connect());
  send(1, 2, GroupId(3));
  world_.run_for(100ms);
  ASSERT_EQ(endpoint(2).received.size(), 1U);
  endpoint(2).received.clear();
  machine(1).kill();
  world_.run_for(10s);
  const Bytes heard = ear.heard;
  machine(1).start([heard](Env& env) {
    auto connection = env.network.connect(address(2), Deadline::in(env.clock, 1s));
    CHECK(connection.has_value());
    CHECK((*connection)->write(heard, Deadline::in(env.clock, 1s)).has_value());
    char chunk[256];
    while (true) {
      const auto count = (*connection)->read(chunk, Deadline::in(env.clock, 30s));
      if (!count || *count == 0) break;
    }
  });
  world_.run_for(20s);
  EXPECT_FALSE(machine(1).is_running());  // Its connection was closed.
  EXPECT_TRUE(endpoint(2).received.empty());
  EXPECT_FALSE(connected(2, 1));
  EXPECT_EQ(logged("n1 does not prove that it knows the cluster's secret"), 1U);
  world_.network().set_tap(nullptr);
}

TEST_F(TransportTest, AHeartbeatWaitsForNoMoreThanTheFrameThatIsBeingWritten) {
  sim::LinkConditions slow;
  slow.bytes_per_second = 1'000'000;
  world_.network().set_conditions(slow);
  ASSERT_TRUE(connect());
  constexpr std::size_t kFrame = 200'000;  // A fifth of a second on this link.
  machine(1).spawn("sender", [this](Env& env) {
    InstallSnapshot install;
    install.term = Term(1);
    install.id = {.number = 1, .index = LogIndex(1), .term = Term(1)};
    install.chunk.data = Bytes(kFrame, 'x');
    for (int i = 0; i < 20; ++i) endpoint(1).transport.send(NodeId(2), GroupId(0), install);
    for (int i = 1; i <= 10; ++i) {
      env.scheduler.sleep_for(100ms);
      endpoint(1).transport.send(NodeId(2), GroupId(0), beat(1, static_cast<std::uint64_t>(i)));
    }
  });
  // Each came after one frame and what the connection's window holds, and not after all twenty.
  world_.run_for(1000ms + 500ms);
  std::size_t beats = 0;
  for (const Received& each : endpoint(2).received) beats += is_heartbeat(each.message);
  EXPECT_EQ(beats, 10u);
  EXPECT_LT(endpoint(2).received.size(), 10u + 9u);
  world_.run_for(5s);
  EXPECT_EQ(endpoint(2).received.size(), 30u);  // Nothing was lost.
}

// --- peers that come, move and go ---

TEST_F(TransportTest, APeerNamedWhileItRunsIsDialled) {
  ASSERT_TRUE(connect());
  add(3);  // It was told of n1 and n2 at its start; they were not told of it.
  world_.run_for(100ms);
  EXPECT_FALSE(connected(1, 3) || connected(3, 1) || connected(3, 2));
  for (const std::size_t old : {1, 2}) set_peer(old, 3, address(3));
  ASSERT_TRUE(world_.run_until([this] { return connected(1, 3) && connected(2, 3); },
                               world_.now() + 1s));
  send(1, 3, GroupId(1));
  world_.run_for(10ms);
  EXPECT_EQ(endpoint(3).received.size(), 1u);
}

// Two nodes of which the first has never been told about the second, as when it was no member when
// the second became one.
TEST_F(TransportTest, ANodeThatIsNotDialledByTheOtherDialsItself) {
  ASSERT_TRUE(connect());
  add(3);
  ASSERT_TRUE(world_.run_until([this] { return connected(1, 3) && connected(3, 1); },
                               world_.now() + 15s));
  send(1, 3, GroupId(1));
  send(3, 1, GroupId(1));
  world_.run_for(10ms);
  EXPECT_EQ(endpoint(3).received.size(), 1u);
  EXPECT_EQ(endpoint(1).received.size(), 1u);
}

TEST_F(TransportTest, APeerWithANewAddressIsDialledThere) {
  ASSERT_TRUE(connect());
  sim::Machine& elsewhere = world_.add_machine("elsewhere");
  bool was_dialled = false;
  elsewhere.start([&was_dialled](Env& env) {
    const auto listener = env.network.listen("elsewhere:7000");
    CHECK(listener.has_value());
    was_dialled = (*listener)->accept(Deadline::never()).has_value();
  });
  set_peer(1, 2, "elsewhere:7000");
  EXPECT_TRUE(world_.run_until([&was_dialled] { return was_dialled; }, world_.now() + 1s));
  EXPECT_FALSE(connected(1, 2));
  set_peer(1, 2, address(2));
  EXPECT_TRUE(world_.run_until([this] { return connected(1, 2); }, world_.now() + 5s));
}

TEST_F(TransportTest, AForgottenPeerIsDisconnectedAndNotDialledUntilItIsNamedAgain) {
  add(3);
  for (const std::size_t old : {1, 2}) set_peer(old, 3, address(3));
  ASSERT_TRUE(world_.run_until([this] { return connected(1, 3) && connected(2, 3); },
                               world_.now() + 5s));
  forget_peer(1, 3);
  world_.run_for(50ms);  // n3, which has n1 from its operator, dials after 100 ms.
  EXPECT_FALSE(connected(1, 3) || connected(3, 1));
  set_peer(1, 3, address(3));
  EXPECT_TRUE(
      world_.run_until([this] { return connected(1, 3) && connected(3, 1); }, world_.now() + 40ms));
}

TEST_F(TransportTest, ForgettingWhatAConfigurationSaidOfAStaticPeerLeavesWhatTheOperatorSaid) {
  ASSERT_TRUE(connect());
  set_peer(1, 2, "nowhere:7000");
  world_.run_for(50ms);  // n2 dials after 100 ms.
  EXPECT_FALSE(connected(1, 2));
  forget_peer(1, 2);
  EXPECT_TRUE(world_.run_until([this] { return connected(1, 2); }, world_.now() + 40ms));
}

}  // namespace
}  // namespace keelson::raft
