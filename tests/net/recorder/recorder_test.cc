#include "net/recorder/recorder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "core/runtime/task_group.h"
#include "net/real_env.h"
#include "net/recorder/replay.h"
#include "tests/net/temporary_directory.h"

namespace keelson::recorder {
namespace {

using namespace std::chrono_literals;
using Program = std::function<void(Env&)>;

Deadline soon(Env& env) {
  return Deadline::in(env.clock, 20s);
}

class RecorderTest : public testing::Test {
 protected:
  // Runs the program in the real world; returns its recording, as a killed process leaves it.
  std::string record(const Program& program, std::uint64_t bytes_max = 64 << 20) {
    Reactor reactor;
    std::unique_ptr<Recorder> recorder;  // Outlives the fibers, which end with `real`.
    auto real = *RealEnv::open(reactor, {.node = "n1", .data_directory = directory_ / "data"});
    recorder = *Recorder::open(
        real->env(),
        {.shelf = {.directory = directory_ / "shelf", .node = "n1", .bytes_max = bytes_max},
         .build = "this one",
         .about = "a test",
         .on_told = [this](BytesView text) { told_ += text; }});
    reactor.observe(real->scheduler(), *recorder);
    real->scheduler().spawn("program", [&] {
      program(recorder->env());
      reactor.stop();
    });
    if (prepare_) prepare_(*real, *recorder);
    reactor.run();
    std::string left = directory_ / "left";
    std::filesystem::copy_file(directory_ / "shelf/n1-000001.recording", left,
                               std::filesystem::copy_options::overwrite_existing);
    return left;
  }

  Replay::Report replay(const std::string& path, const Program& program) {
    told_.clear();
    auto opened = Replay::open(path);
    if (!opened) {
      Replay::Report report;
      report.parting = opened.error().message;
      return report;
    }
    return (*opened)->run(program, [this](BytesView text) { told_ += text; });
  }

  void expect_same(const Program& program) {
    const Replay::Report report = replay(record(program), program);
    EXPECT_EQ(report.parting, std::nullopt);
    EXPECT_EQ(report.end, "the node ended");
    EXPECT_GT(report.calls, 0u);
  }

  TemporaryDirectory directory_;
  std::function<void(RealEnv&, Recorder&)> prepare_;
  std::string told_;
};

// Clients that talk to a server of the same process, write files and compute, all at once. Who was
// served when is logged, so the replay has to interleave them alike.
void bustle(Env& env) {
  struct Hashing {
    void run() { hash = hash64(text); }
    Bytes text;
    std::uint64_t hash = 0;
  };
  auto listener = *env.network.listen("127.0.0.1:0");
  const auto chance = env.random.stream("bustle");
  std::string order;
  TaskGroup servers(env.scheduler);
  servers.spawn("accept", [&] {
    while (auto connection = listener->accept(Deadline::never())) {
      servers.spawn("serve", [&env, accepted = *std::move(connection)] {
        char octets[1000];
        while (true) {
          const auto count = accepted->read(octets, soon(env));
          if (!count || *count == 0) return;
          if (!accepted->write({octets, *count}, soon(env))) return;
        }
      });
    }
  });
  TaskGroup clients(env.scheduler);
  for (int i = 0; i < 8; ++i) {
    clients.spawn("client", [&, i] {
      auto connection = *env.network.connect(listener->address(), soon(env));
      auto file = *env.disk.open("file" + std::to_string(i), OpenMode::create, soon(env));
      for (int round = 0; round < 20; ++round) {
        const Bytes text(1 + chance->below(5000), static_cast<char>('a' + i));
        (void)connection->write(text, soon(env));
        Bytes back(text.size(), '\0');
        for (std::size_t got = 0; got < back.size();) {
          got += *connection->read(std::span(back).subspan(got), soon(env));
        }
        (void)file->pwrite(back, chance->below(100), soon(env));
        if (round % 5 == 0) (void)file->sync(soon(env));
        const Hashing done = run_beside_loop(env.workers, Hashing{.text = back});
        order += static_cast<char>('a' + i);
        if (done.hash % 3 == 0) env.scheduler.sleep_for(100us);
      }
    });
  }
  (void)clients.join(soon(env));
  env.log.event("bustle", order);
}

TEST_F(RecorderTest, WhatWasRecordedRunsAgainCallByCall) {
  expect_same(bustle);
}

TEST_F(RecorderTest, ErrorsAndDeadlinesComeAgain) {
  expect_same([](Env& env) {
    env.log.event("disk", env.disk.open("no/file", OpenMode::existing, soon(env)).error().message);
    auto listener = *env.network.listen("127.0.0.1:0");
    const auto nobody = listener->accept(Deadline::in(env.clock, 2ms));
    env.log.event("network", nobody.error().message);
    const auto refused = env.network.connect("127.0.0.1:1", soon(env));
    env.log.event("network", refused.error().message);
    EXPECT_EQ(env.disk.list("", soon(env))->size(), 0u);
    EXPECT_GT(*env.disk.free_bytes(), 0u);
    EXPECT_EQ(env.random.identifier().size(), 16u);
  });
}

TEST_F(RecorderTest, AFiberThatIsKilledInACallIsKilledAgain) {
  expect_same([](Env& env) {
    auto listener = *env.network.listen("127.0.0.1:0");
    TaskGroup group(env.scheduler);
    group.spawn("waits for ever", [&] { (void)listener->accept(Deadline::never()); });
    env.scheduler.sleep_for(1ms);
    group.stop();
    env.log.event("test", "killed");
  });
}

TEST_F(RecorderTest, AConnectionThatBreaksIsToldAgain) {
  expect_same([](Env& env) {
    auto listener = *env.network.listen("127.0.0.1:0");
    auto here = *env.network.connect(listener->address(), soon(env));
    auto there = *listener->accept(soon(env));
    Event broke(env.scheduler);
    here->set_on_break([&] { broke.set(); });
    there->reset();
    EXPECT_TRUE(broke.wait(soon(env)));
  });
}

TEST_F(RecorderTest, AStopAndWhatIsSaidFromBesideComeAgain) {
  prepare_ = [](RealEnv& real, Recorder& recorder) {
    recorder.tell("new keys");
    real.scheduler().spawn("operator", [&real] {
      real.scheduler().sleep_for(2ms);
      real.stop_requested().set();
    });
  };
  const Program program = [this](Env& env) {
    EXPECT_EQ(told_, "new keys");
    EXPECT_TRUE(env.stop_requested.wait(soon(env)));
  };
  const std::string path = record(program);
  EXPECT_EQ(replay(path, program).parting, std::nullopt);
  EXPECT_EQ(told_, "new keys");
}

// What a node must never do, and the seam's best test: the first call that shows it is named.
TEST_F(RecorderTest, AClockReadByASideDoorIsNamedByTheCallThatTellsIt) {
  const Program program = [](Env& env) {
    auto file = *env.disk.open("diary", OpenMode::create, soon(env));
    (void)file->pwrite("Dear diary, it is ", 0, soon(env));
    const auto time = std::chrono::steady_clock::now().time_since_epoch().count();
    (void)file->pwrite(std::to_string(time), 18, soon(env));
    (void)file->sync(soon(env));
  };
  const Replay::Report report = replay(record(program), program);
  ASSERT_TRUE(report.parting.has_value());
  EXPECT_THAT(*report.parting, testing::HasSubstr("File::pwrite of diary"));
  EXPECT_THAT(*report.parting, testing::HasSubstr("at 18"));
  EXPECT_EQ(report.calls, 3u);
}

TEST_F(RecorderTest, ACallTooManyAndACallTooFewAreNamed) {
  bool is_replay = false;
  const Program more = [&](Env& env) {
    if (is_replay) (void)env.disk.remove("file", soon(env));
    env.scheduler.sleep_for(1ms);
  };
  const Program fewer = [&](Env& env) {
    if (!is_replay) (void)env.disk.remove("file", soon(env));
    env.scheduler.sleep_for(1ms);
  };
  for (const Program& program : {more, fewer}) {
    is_replay = false;
    std::filesystem::remove_all(directory_ / "shelf");
    const std::string path = record(program);
    is_replay = true;
    const Replay::Report report = replay(path, program);
    ASSERT_TRUE(report.parting.has_value());
    EXPECT_THAT(*report.parting, testing::HasSubstr("Disk::remove"));
  }
}

TEST_F(RecorderTest, AFileThatIsFullEndsTheRecordingAndNotTheNode) {
  int rounds = 0;
  const Program program = [&](Env& env) {
    auto file = *env.disk.open("file", OpenMode::create, soon(env));
    (void)file->pwrite(Bytes(100'000, 'x'), 0, soon(env));
    Bytes back(100'000, '\0');
    for (rounds = 0; rounds < 20; ++rounds) (void)file->pread(back, 0, soon(env));
  };
  const std::string path = record(program, 2 << 20);
  EXPECT_EQ(rounds, 20);
  const Replay::Report report = replay(path, program);
  EXPECT_EQ(report.parting, std::nullopt);
  EXPECT_EQ(report.end, "the file was full");
  EXPECT_EQ(rounds, 10);
}

// The process ends within a turn, and so does the replay, at the same place.
TEST_F(RecorderTest, ANodeThatEndsAtOnceDoesSoAgain) {
  const Program program = [](Env& env) {
    auto file = *env.disk.open("file", OpenMode::create, soon(env));
    (void)file->sync(soon(env));
    env.process.fail_stop("a sync failed");
  };
  const pid_t child = fork();
  if (child == 0) {
    record(program);
    _exit(1);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(WEXITSTATUS(status), RealProcess::kExitStatus);
  const Replay::Report report = replay(directory_ / "shelf/n1-000001.recording", program);
  EXPECT_EQ(report.parting, std::nullopt);
  EXPECT_EQ(report.end, "the node ended at once: a sync failed");
}

TEST_F(RecorderTest, AFailedCheckFailsAgain) {
  const Program program = [](Env& env) {
    auto file = *env.disk.open("file", OpenMode::create, soon(env));
    CHECK(file->size().error().message == "impossible");
  };
  const pid_t child = fork();
  if (child == 0) {
    record(program);
    _exit(1);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFSIGNALED(status));
  EXPECT_DEATH(replay(directory_ / "shelf/n1-000001.recording", program), "has_value");
}

// Whatever is left of a file: a replay ends, and says no more than that it is damaged.
TEST_F(RecorderTest, ARecordingThatIsCutOrChangedDoesNoHarm) {
  std::ifstream file(record(bustle), std::ios::binary);
  std::ostringstream text;
  text << file.rdbuf();
  const Bytes whole = text.str();
  std::uint64_t written = 0;
  std::memcpy(&written, whole.data() + 24, sizeof written);
  const std::string path = directory_ / "harmed";
  for (std::uint64_t i = 0; i < 60; ++i) {
    Bytes harmed = whole.substr(0, 40 + written);
    const std::uint64_t at = 40 + hash64("place", i) % written;
    if (i % 2 == 0) {
      harmed.resize(at);
    } else {
      harmed[at] = static_cast<char>(harmed[at] ^ (1 + i));
    }
    std::ofstream(path, std::ios::binary) << harmed;
    (void)replay(path, bustle);
  }
}

// Checks the promises of each answer, and closes its objects in destructors.
void check_answers(Env& env) {
  const auto listener = env.network.listen("127.0.0.1:0");
  if (!listener) return;
  const auto near = env.network.connect((*listener)->address(), soon(env));
  const auto far = (*listener)->accept(soon(env));
  const auto file = env.disk.open("file", OpenMode::create, soon(env));
  if (!near || !far || !file) return;
  (void)(*near)->write("text", soon(env));
  (void)(*file)->pwrite("text", 0, soon(env));
  char text[4];
  for (const auto& count : {(*far)->read(text, soon(env)), (*file)->pread(text, 0, soon(env))}) {
    EXPECT_TRUE(!count || *count <= sizeof text);
  }
  EXPECT_LT(env.random.stream("test")->below(3), 3U);
  EXPECT_EQ(env.random.identifier().size(), 16U);
}

TEST_F(RecorderTest, NoChangedBitMakesAnAnswerImpossible) {
  std::ostringstream text;
  text << std::ifstream(record(check_answers, 2 << 20), std::ios::binary).rdbuf();
  const Bytes whole = text.str().substr(0, 40 + read_u64(text.view().substr(24)));
  const std::string path = directory_ / "changed";
  for (std::size_t bit = 0; bit < 8 * whole.size(); ++bit) {
    Bytes changed = whole;
    changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << bit % 8));
    std::filesystem::remove(path);
    std::ofstream(path, std::ios::binary) << changed;
    (void)replay(path, check_answers);
  }
}

}  // namespace
}  // namespace keelson::recorder
