// An ordinary program (ordinary/program.cc), unchanged, on simulated machines.
#include "sim/kernel/program.h"

#include "tests/sim/kernel/packaged_fixture.h"

namespace keelson::packaged {
namespace {

using namespace std::chrono_literals;

class ProgramTest : public PackagedTest {
 protected:
  static Program ordinary(const std::string& task) {
    return {.path = posix::beside_this_program("ordinary"), .arguments = {task}};
  }
  // How it ended by itself, within ten seconds.
  posix::Exit exit_of(const std::string& task) {
    small_.start(small_.n1, ordinary(task));
    small_.run_for(10s);
    EXPECT_EQ(small_.exits.size(), 1U);
    return small_.exits.empty() ? posix::Exit{.status = -1, .why = "it runs"} : small_.exits.back();
  }

  SmallWorld small_{1};
};

TEST_F(ProgramTest, WritesAndEndsWithAStatus) {
  const posix::Exit exit = exit_of("hello");
  EXPECT_EQ(exit.status, 7) << exit.why;
  EXPECT_EQ(small_.output, "hello from 100\n");
}

TEST_F(ProgramTest, TimeIsThatOfTheMachine) {
  const posix::Exit exit = exit_of("clocks");
  EXPECT_EQ(exit.status, 0) << exit.why;
  EXPECT_EQ(small_.output, "1767225601\n");
}

TEST_F(ProgramTest, ThreadsTakeTurns) {
  const posix::Exit exit = exit_of("threads");
  EXPECT_EQ(exit.status, 0) << exit.why;
}

TEST_F(ProgramTest, AMutexWhoseOwnerDiedIsFree) {
  const posix::Exit exit = exit_of("mutex");
  EXPECT_EQ(exit.status, 0) << exit.why;
}

TEST_F(ProgramTest, AMutexWhoseOwnerWasKilledIsFreeForOtherProcesses) {
  const posix::Exit exit = exit_of("shared mutex");
  EXPECT_EQ(exit.status, 0) << exit.why;
}

TEST_F(ProgramTest, AThreadThatEndsAfterUnlockingWakesTheNextOwner) {
  const posix::Exit exit = exit_of("owed wakeup");
  EXPECT_EQ(exit.status, 0) << exit.why;
}

TEST_F(ProgramTest, AThreadThatSpinsLetsOthersRun) {
  const posix::Exit exit = exit_of("spin");
  EXPECT_EQ(exit.status, 0) << exit.why;
}

TEST_F(ProgramTest, FlagsSavedDuringAPreemptionCanBeRestored) {
  Program program = ordinary("flags");
  program.preemptions_per_million = [] { return 1'000'000U; };
  small_.start(small_.n1, program);
  small_.run_for(10s);
  ASSERT_EQ(small_.exits.size(), 1U);
  EXPECT_EQ(small_.exits.back().status, 0) << small_.exits.back().why;
}

TEST_F(ProgramTest, SignalsInterruptWaiting) {
  small_.start(small_.n1, ordinary("signals"));
  small_.run_for(10s);
  ASSERT_TRUE(small_.exits.empty()) << small_.exits.back().status;
  small_.n1.request_stop();
  small_.run_for(1s);
  ASSERT_EQ(small_.exits.size(), 1U);
  EXPECT_EQ(small_.exits.back().status, 128 + 15);
  EXPECT_EQ(small_.exits.back().why, "ended by SIGTERM");
}

TEST_F(ProgramTest, HasChildren) {
  const posix::Exit exit = exit_of("children");
  EXPECT_EQ(exit.status, 0) << exit.why;
  EXPECT_EQ(small_.output, "from a shell\n");
}

TEST_F(ProgramTest, AFaultNamesItsPlace) {
  const posix::Exit exit = exit_of("fail");
  EXPECT_EQ(exit.status, 128 + 11);
  EXPECT_NE(exit.why.find("ended by SIGSEGV at ordinary+0x"), std::string::npos) << exit.why;
}

TEST_F(ProgramTest, ACallThatIsNotSupportedFailsAndIsNamed) {
  Program program = ordinary("too much");
  std::vector<std::string> named;
  program.on_unsupported = [&named](const std::string& what) { named.push_back(what); };
  small_.start(small_.n1, program);
  small_.run_for(10s);
  ASSERT_EQ(small_.exits.size(), 1U);
  EXPECT_EQ(small_.exits.back().status, 0);
  EXPECT_EQ(named, std::vector<std::string>{"vhangup()"});
}

TEST_F(ProgramTest, A32BitCallNeverReachesTheRealKernel) {
  const posix::Exit exit = exit_of("32 bits");
  EXPECT_EQ(exit.status, 0) << exit.why;
}

TEST_F(ProgramTest, TheCrashOfAChildIsReported) {
  Program shell = {.path = "/bin/sh",
                   .arguments = {"-c", "\"$0\" fail; exit 0", ordinary("").path}};
  std::string crash;
  shell.on_crash = [&crash](const std::string&, const std::string& how) { crash = how; };
  small_.start(small_.n1, shell);
  small_.run_for(10s);
  EXPECT_TRUE(crash.starts_with("ended by SIGSEGV at ordinary+0x")) << crash;
}

TEST_F(ProgramTest, TracesShowPathsFlagsAndErrors) {
  std::string trace;
  small_.world.trace().set_listener([&](const sim::TraceEvent& event) { trace += event.detail; },
                                    sim::Trace::Detail::all);
  small_.start(small_.n1, {.path = "/bin/sh", .arguments = {"-c", "echo hi; echo > /no/file"}});
  small_.run_for(10s);
  small_.world.trace().set_listener({});
  for (const char* const line :
       {R"(write(1, "hi\n", 3) = 3)",
        R"(openat(AT_FDCWD, "/no/file", O_WRONLY|O_CREAT|O_TRUNC, 0666) = -1 ENOENT)"}) {
    EXPECT_NE(trace.find(line), std::string::npos) << line;
  }
}

TEST_F(ProgramTest, WhatIsNotThereCannotStart) {
  small_.start(small_.n1, {.path = "/no/such/program"});
  small_.run_for(1s);
  ASSERT_EQ(small_.exits.size(), 1U);
  EXPECT_EQ(small_.exits.back().status, 127);
  EXPECT_NE(small_.exits.back().why.find("No such file"), std::string::npos);
}

}  // namespace
}  // namespace keelson::packaged
