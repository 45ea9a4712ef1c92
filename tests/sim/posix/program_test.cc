// guest.cc on simulated machines: what POSIX promises of a process, and what the world does to it.
#include "sim/posix/program.h"

#include <gtest/gtest.h>

#include <csignal>
#include <string>
#include <vector>

#include "sim/choices.h"
#include "sim/disk/sim_disk.h"
#include "sim/machine.h"
#include "sim/posix/addresses.h"
#include "sim/tripwire/tripwire.h"
#include "sim/world.h"

namespace keelson::posix {
namespace {

using namespace std::chrono_literals;

class ProgramTest : public testing::Test {
 protected:
  // Runs it on the machine until it ends by itself, each time anew if the machine comes back.
  void start(sim::Machine& machine, std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), "guest");
    machine.start([&, arguments](Env& env) {
      const Surroundings around{.host = machine.name(),
                                .hosts = {{"10.0.0.1", "n1"}, {"10.0.0.2", "n2"}},
                                .variables = {{"HOME", "/"}}};
      exits_.push_back(guest_.run(env, machine.heap(), around, arguments));
    });
  }
  void run_for(Duration span) {
    const sim::TripwireArmed armed;
    world_.run_until(world_.now() + span);
  }
  // How it ended by itself, within ten seconds.
  Exit exit_of(std::vector<std::string> arguments) {
    start(n1_, std::move(arguments));
    run_for(10s);
    EXPECT_EQ(exits_.size(), 1u);
    return exits_.empty() ? Exit{.status = -1, .why = "it runs"} : exits_.back();
  }

  Program guest_{beside_this_program("libguest.so")};
  sim::Choices choices_{1};
  sim::World world_{choices_};
  sim::Machine& n1_ = world_.add_machine("n1");
  sim::Machine& n2_ = world_.add_machine("n2");
  std::vector<Exit> exits_;
};

TEST_F(ProgramTest, FilesAreThoseOfItsMachine) {
  EXPECT_EQ(exit_of({"files"}).status, 0);
  n1_.restart();
  run_for(10s);
  ASSERT_EQ(exits_.size(), 2u);
  EXPECT_EQ(exits_.back().status, 0) << "another process has variables of its own";
}

TEST_F(ProgramTest, ThreadsTakeTurnsAndTheirTimeIsThatOfTheMachine) {
  const Exit exit = exit_of({"threads"});
  EXPECT_EQ(exit.status, 0) << exit.why;
}

TEST_F(ProgramTest, StreamsHaveBuffersThatEndWithTheProcess) {
  const Exit exit = exit_of({"streams"});
  EXPECT_EQ(exit.status, 0) << exit.why;
}

TEST_F(ProgramTest, TheStandardLibraryOfCxxStandsOnIt) {
  const Exit exit = exit_of({"c++"});
  EXPECT_EQ(exit.status, 0) << exit.why;
}

TEST_F(ProgramTest, PollingSeesCountersAndTimers) {
  EXPECT_EQ(exit_of({"polling"}).status, 0);
}

TEST_F(ProgramTest, TwoTalkOverTheNetworkOfTheWorld) {
  start(n2_, {"serve"});
  EXPECT_EQ(exit_of({"ask", "n2"}).status, 0);
  n2_.crash();
  EXPECT_FALSE(n2_.is_running());
}

TEST_F(ProgramTest, AnOrderlyStopIsASignal) {
  start(n1_, {"stop"});
  run_for(1s);
  EXPECT_TRUE(exits_.empty());
  n1_.request_stop();
  run_for(1s);
  ASSERT_EQ(exits_.size(), 1u);
  EXPECT_EQ(exits_.back().status, 7);
}

TEST_F(ProgramTest, WhatIsNotThereIsNamedAndSoIsWhoCalledIt) {
  const Exit exit = exit_of({"fork"});
  EXPECT_EQ(exit.status, 127);
  EXPECT_EQ(exit.why, "fork() is not supported; main called it");
}

TEST_F(ProgramTest, AnAbortEndsTheProcessAndNotTheRun) {
  const Exit exit = exit_of({"abort"});
  EXPECT_EQ(exit.status, 134);
  EXPECT_EQ(exit.why, "abort()");
}

TEST_F(ProgramTest, ChanceAndSurroundingsAreGiven) {
  EXPECT_EQ(exit_of({"home"}).status, 0);
}

TEST_F(ProgramTest, MemoryGoesWithTheProcess) {
  start(n1_, {"leak"});
  run_for(1s);
  EXPECT_GE(n1_.heap().blocks(), 1000u);
  n1_.kill();
  n1_.restart();
  run_for(1ms);
  EXPECT_LT(n1_.heap().blocks(), 1100u);
}

TEST_F(ProgramTest, MemoryIsAsMuchAsAMachineHas) {
  EXPECT_EQ(exit_of({"too much"}).status, 0);
}

class OnLinuxTest : public ProgramTest, public testing::WithParamInterface<const char*> {};

// Two machines at a time, and each a second time: no process sees what another one left.
TEST_P(OnLinuxTest, ProgramsFindWhatTheyExpect) {
  start(n1_, {GetParam()});
  start(n2_, {GetParam()});
  run_for(20s);
  n1_.restart();
  run_for(20s);
  ASSERT_EQ(exits_.size(), 3u);
  for (const Exit& exit : exits_) {
    EXPECT_EQ(exit.status, 0) << exit.why;
    EXPECT_EQ(exit.why, "");
  }
}

INSTANTIATE_TEST_SUITE_P(All, OnLinuxTest,
                         testing::Values("c library", "flush", "thread variables", "locals", "log",
                                         "stream", "limits", "alarm", "woken", "looks", "append",
                                         "directory", "map", "memory", "server"));

TEST_F(ProgramTest, WritingToNobodyEndsAProgramThatHasNotSaidOtherwise) {
  const Exit exit = exit_of({"broken pipe"});
  EXPECT_EQ(exit.status, 128 + SIGPIPE);
  EXPECT_EQ(exit.why, "ended by SIGPIPE");
}

TEST_F(ProgramTest, AStepOfTheClockMovesAnAlarmForATimeOfTheDay) {
  start(n1_, {"alarm"});
  run_for(500ms);
  EXPECT_TRUE(exits_.empty());
  n1_.clock().step_wall(2000);
  run_for(200ms);
  ASSERT_EQ(exits_.size(), 1u);
  EXPECT_EQ(exits_.back().status, 0);
}

TEST_F(ProgramTest, WhatAProgramWouldBeRefusedIsKnownBeforeItRuns) {
  const auto refused = refused_calls(beside_this_program("libguest.so"));
  ASSERT_TRUE(refused.has_value());
  EXPECT_TRUE(refused->contains("fork"));
  for (const char* const name : {"printf", "getopt", "mmap", "opendir", "getpwnam", "syslog"}) {
    EXPECT_FALSE(refused->contains(name)) << name;
  }
  EXPECT_FALSE(refused_calls("/nowhere").has_value());
}

TEST_F(ProgramTest, ASignalMayBeWaitedFor) {
  start(n1_, {"sigwait"});
  run_for(1s);
  EXPECT_TRUE(exits_.empty());
  n1_.request_stop();
  run_for(1s);
  ASSERT_EQ(exits_.size(), 1u);
  EXPECT_EQ(exits_.back().status, 7);
}

TEST_F(ProgramTest, AProgramNeedNotNameTheCLibrary) {
  Program alone(beside_this_program("libguest_alone.so"));
  n1_.start([&](Env& env) { exits_.push_back(alone.run(env, n1_.heap(), {}, {"x"})); });
  run_for(1s);
  ASSERT_EQ(exits_.size(), 1u);
  EXPECT_EQ(exits_.back().status, 0) << exits_.back().why;
}

class CxxProgramTest : public ProgramTest {
 protected:
  void expect_exit(const char* name, int status, const std::string& why) {
    Exit exit{.status = -1, .why = "it runs"};
    n1_.start([&](Env& env) { exit = waiting_.run(env, n1_.heap(), {}, {"guest", name}); });
    run_for(10s);
    if (n1_.is_running()) n1_.kill();
    run_for(1s);
    EXPECT_EQ(exit.status, status) << name;
    EXPECT_EQ(exit.why, why) << name;
  }

  Program waiting_{beside_this_program("libguest_waiting.so")};
};

TEST_F(CxxProgramTest, EachWayToWaitWorksAndCanBeKilled) {
  for (const char* const name : {"futures", "atomics", "counters", "static", "once", "timed mutex",
                                 "writer", "reader", "reused mutex", "stop", "for ever"}) {
    n1_.start([&](Env& env) { waiting_.run(env, n1_.heap(), {}, {"guest", name}); });
    run_for(800ms);
    if (n1_.is_running()) n1_.kill();
    run_for(1s);
    expect_exit(name, 0, "");
  }
}

TEST_F(CxxProgramTest, AMissingFeatureIsNamedUnlessTheProgramDoesWithoutIt) {
  const auto tried = [](const std::string& feature) {
    return "; it had just tried " + feature + ", which is not supported";
  };
  expect_exit("udp", 1, "it exited with an error" + tried("socket() for UDP"));
  expect_exit("ipv6", 1, "it exited with an error" + tried("socket() for IPv6"));
  expect_exit("retry", 127, "it keeps repeating a call" + tried("syscall(324)"));
  expect_exit("requeue", 127, "futex() with the operation 3 is not supported");
  expect_exit("by number", 0, "");
  expect_exit("fallback", 0, "");
  expect_exit("fails later", 3, "");
}

TEST_F(ProgramTest, WhatIsNoProgramIsRefused) {
  Program nothing("/nowhere/libnothing.so");
  n1_.start([&](Env& env) { exits_.push_back(nothing.run(env, n1_.heap(), {}, {"x"})); });
  run_for(1s);
  ASSERT_EQ(exits_.size(), 1u);
  EXPECT_EQ(exits_.back().status, 127);
  EXPECT_NE(exits_.back().why.find("libnothing.so"), std::string::npos);
}

}  // namespace
}  // namespace keelson::posix
