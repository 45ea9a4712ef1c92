// Tape: a node's calls on the seam and what was answered, in their order. One class for both ways,
// so that what is written and what is read cannot come apart.
//
// A call is an entry, and so is its answer. One that comes at once stands behind its call. Others
// are held back until every fiber waits, and then let go in an order that is written down, so the
// order in which fibers go on is a function of the recording, whatever woke them.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "core/base/result.h"
#include "core/runtime/scheduler.h"
#include "net/recorder/call.h"

namespace keelson::recorder {

enum class Entry : std::uint8_t {
  nothing,      // Here the recording ends.
  turn,         // The clock's two readings.
  told,         // Something from beside the seam, for who runs the node.
  stop,         // The operator asks for an orderly stop.
  broke,        // A connection that was watched for that.
  let_go,       // Calls whose answers their fibers may have.
  answer,       // What the call before it is answered at once.
  failure,      // The same, an error.
  late_answer,  // Of the call of the fiber that goes on here.
  late_failure,
  end_of_turn,  // The digest of all calls until then.
  call = 0x40,  // And above: 0x40 + its kind.
};

class Tape {
 public:
  Tape(const Tape&) = delete;
  Tape& operator=(const Tape&) = delete;

  // --- for the nouns of the seam ---

  // Makes a call. `real` asks the world; while a recording is played its answer is the recorded
  // one. `keep` is given a good answer and says by keep...() below what there is to it.
  template <typename Value, typename Real, typename Keep>
  Result<Value> ask(const Call& call, const Real& real, const Keep& keep) {
    const std::uint64_t number = begin(call);
    if (plays_) {
      if (auto error = take_outcome(call, number)) return *std::move(error);
      Value value{};
      keep(value);
      if (is_over_) hang(call);  // It was damaged.
      return value;
    }
    const std::uint64_t turn = turn_;
    Result<Value> answer = real();
    // The world wakes fibers between turns; within one, only what fails may have waited.
    const bool may_have_waited = turn != turn_ || !answer.has_value();
    const bool is_late = call.deadline && may_have_waited && hold_back(number);
    put_outcome(is_late, answer.has_value() ? nullptr : &answer.error());
    if (answer.has_value()) keep(*answer);
    publish();
    return answer;
  }
  template <typename Real>
  Result<void> ask(const Call& call, const Real& real) {
    const auto really = [&real]() -> Result<bool> {
      KEELSON_TRY(real());
      return true;
    };
    auto done = ask<bool>(call, really, [](bool) {});
    if (!done) return std::move(done).error();
    return {};
  }
  // A call that has no answer. It never suspends, because destructors make such calls.
  void note(const Call& call) { begin(call); }

  // Written down, or read into its place.
  void keep(std::uint64_t& number);
  // A larger number in a recording is damage: it ends the replay, and is read as 0.
  void keep_at_most(std::uint64_t& number, std::uint64_t limit);
  void keep(Bytes& octets);
  void keep_octets(std::span<char> octets);

  bool plays() const { return plays_; }
  bool is_over() const { return is_over_; }

  // Numbers for connections, listeners and files, in the order in which they come to be.
  std::uint64_t next_object() { return ++objects_; }

  // Calls `on_break` when the connection of this number breaks. An empty function: no more.
  void watch_for_break(std::uint64_t connection, std::function<void()> on_break);
  // The world says that it broke.
  void broke(std::uint64_t connection) { broken_.push_back(connection); }

 protected:
  enum class Way { records, plays };
  Tape(Way way, Scheduler& scheduler) : plays_(way == Way::plays), scheduler_(scheduler) {}
  ~Tape() = default;

  // A fiber whose call has no answer yet that it may have.
  class Held;

  // Entries go here, or come from here. `written` is how many octets are good; only written to.
  void wind_to(std::span<char> room, std::uint64_t* written);
  std::size_t used() const { return static_cast<std::size_t>(at_ - begin_); }
  std::size_t left() const { return static_cast<std::size_t>(end_ - at_); }
  // What was put is whole: a process that is killed later leaves it readable.
  void publish();

  void put(Entry entry);
  Entry next() const { return at_ == end_ ? Entry::nothing : static_cast<Entry>(*at_); }
  void take_entry() { ++at_; }

  // Of a replay: it differs from what was recorded, and goes no further.
  void part(std::string how);
  // Nothing is written or read any more.
  void end();

  void let_go(Held& held);
  void call_on_break(std::uint64_t connection);
  // For the trace of a replay.
  virtual void on_call(const Call&) {}
  virtual void on_late_answer(std::uint64_t) {}

  const bool plays_;
  Scheduler& scheduler_;
  std::uint64_t turn_ = 0;
  std::uint64_t calls_ = 0;
  std::uint64_t digest_ = 0;
  std::vector<Held*> answered_;             // While recording: in the order of their answers.
  std::map<std::uint64_t, Held*> waiting_;  // In a replay: by the number of the call.
  std::vector<std::uint64_t> broken_;
  std::optional<std::string> parting_;

 private:
  std::uint64_t begin(const Call& call);
  void compare(const Call& call, std::uint16_t mark);
  bool hold_back(std::uint64_t number);
  void put_outcome(bool is_late, const Error* error);
  std::optional<Error> take_outcome(const Call& call, std::uint64_t number);
  void move_octets(char* octets, std::size_t count);
  // What a fiber does that goes on calling after the end of what is played.
  void hang(const Call& call);

  bool is_over_ = false;
  std::uint64_t objects_ = 0;
  std::map<std::uint64_t, std::function<void()>> on_break_;  // By connection.

  char* begin_ = nullptr;
  char* at_ = nullptr;
  char* end_ = nullptr;
  std::uint64_t* written_ = nullptr;
};

class Tape::Held {
 public:
  Held(Tape& tape, std::uint64_t call);
  ~Held();
  Held(const Held&) = delete;
  Held& operator=(const Held&) = delete;

  // Suspends until the tape lets it go.
  void wait();
  std::uint64_t call() const { return call_; }

 private:
  friend class Tape;

  Tape& tape_;
  const std::uint64_t call_;
  Fiber& fiber_;
  bool may_go_ = false;
};

}  // namespace keelson::recorder
