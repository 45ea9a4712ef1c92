// Replay: a world made of a recording. It has no socket, no file but the recording, no thread, and
// no clock but the recorded one.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "net/recorder/recording_file.h"
#include "net/recorder/taped_env.h"

namespace keelson::recorder {

class PlayedClock final : public Clock {
 public:
  Instant now() const override { return now_; }
  std::int64_t wall_ms() const override { return wall_ms_; }

  void pass(Duration span, std::int64_t wall_step_ms) {
    now_ = now_ + span;
    wall_ms_ += wall_step_ms;
  }

 private:
  Instant now_;
  std::int64_t wall_ms_ = 0;
};

// What has to be there before the tape, and after it.
struct PlayedTime {
  PlayedClock clock;
  StackPool stacks;
  Scheduler scheduler{clock, stacks};
};

class Replay final : private PlayedTime, private Tape, private EventLog, private Process {
 public:
  // A turn that came so much later than a timer wanted: the process, or all of its machine, stood
  // still.
  struct Pause {
    std::int64_t at_ms = 0;  // By the wall clock.
    Duration span{0};
  };
  // How it went.
  struct Report {
    std::optional<std::string> parting;  // The first call that differs; none: nothing does.
    std::string end;                     // How the recording ends.
    std::uint64_t turns = 0;
    std::uint64_t calls = 0;
    std::uint64_t digest = 0;
    Duration span{0};
    std::int64_t start_ms = 0;  // By the wall clock, and so is the end.
    std::int64_t end_ms = 0;
    std::vector<Pause> pauses;
    bool was_killed = false;  // The recording ends although the node ran, and the file had room.
  };
  // Lines for people: the node's log, and its calls.
  using Trace = std::function<void(const std::string& line)>;

  // Errors: those of RecordingFile::open.
  static Result<std::unique_ptr<Replay>> open(const std::string& path);

  const std::string& build() const { return build_; }
  const Bytes& about() const { return about_; }

  // Runs `node` as its first fiber until the recording ends or something differs. `on_told` is the
  // recorder's. Once.
  Report run(const std::function<void(Env& env)>& node,
             const std::function<void(BytesView text)>& on_told, Trace trace = {});

  // For who reports that the process ends meanwhile.
  std::string where() const;
  Duration elapsed() const { return clock.now() - start_; }

 private:
  explicit Replay(std::unique_ptr<RecordingFile> file);
  bool play_turn();
  void pass_time();
  void play_events();
  void play_let_go();
  void compare_digests();
  void say(const std::string& text);

  void on_call(const Call& call) override;
  void on_late_answer(std::uint64_t call) override;
  void event(std::string_view component, std::string_view text) override;
  [[noreturn]] void fail_stop(std::string_view why) override;

  const std::unique_ptr<RecordingFile> file_;
  std::string build_;
  Bytes about_;
  Marks marks_;
  TapedEnv taped_;
  std::function<void(BytesView)> on_told_;
  Trace trace_;
  Instant start_;
  std::int64_t start_ms_ = 0;
  std::vector<Pause> pauses_;
  std::string end_;  // It is empty unless the file was full or the node has ended.
};

}  // namespace keelson::recorder
