// Timeline: a simulated run as a person sees it afterwards: machines, messages, what nodes thought
// of themselves, what went wrong, what clients asked. Values only; times are the simulator's own,
// in nanoseconds. timeline_builder.h makes one, diagram.h and perfetto.h write it down.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/narrator.h"
#include "scenarios/base/thread_events.h"
#include "sim/trace_events.h"
#include "tools/show/comparison.h"
#include "tools/show/needs.h"

namespace keelson::show {

using scenarios::kMessageKinds;
using scenarios::MessageKind;
using scenarios::name_of;

constexpr std::int64_t kNever = -1;
// From this delay on, a link knows when its late messages arrive (sim::LinkCounters::late_until).
constexpr std::int64_t kLongDelay = 10'000'000;

using ChangeText = std::function<std::string(std::string_view)>;

// Texts by number: most are said many times.
class Texts {
 public:
  std::uint32_t add(std::string_view text);
  const std::vector<std::string>& all() const { return all_; }
  // Each text keeps its number.
  void change(const ChangeText& changed);

 private:
  std::map<std::string, std::uint32_t, std::less<>> numbers_;
  std::vector<std::string> all_;
};

struct Message {
  MessageKind kind;
  std::uint32_t from = 0;  // Machine::index().
  std::uint32_t to = 0;
  std::int32_t group = -1;  // None.
  std::uint64_t term = 0;
  std::int64_t sent = 0;
  std::int64_t received = kNever;  // When its last octet was read.
  std::int64_t lost = kNever;      // When its connection broke. Neither: under way at the end.
  std::uint32_t text = 0;
  std::int64_t late_by = 0;  // The link's conditions have delayed it by this much.
};

// One change of what a node was in a group.
struct State {
  using Role = scenarios::Role;

  std::int64_t at = 0;
  std::uint32_t machine = 0;
  std::int32_t group = 0;
  Role role = Role::gone;
  std::uint64_t term = 0;
  std::uint64_t leader = 0;  // A node's number; 0: it knows of none.
  std::uint64_t vote = 0;    // In this term, as far as it was heard; 0: none.
  std::uint64_t commit = 0;
  std::uint64_t applied = 0;
  std::uint64_t last = 0;
  std::uint32_t configuration = 0;  // A text.

  bool operator==(const State&) const = default;
};

enum class EventKind : std::uint8_t {
  log,
  note,
  start,
  end,
  pause,
  resume,
  clock,
  network_fault,
  connection_broken,
  disk_fault,
  sync,
  failed_sync,
  output,  // A line that a program has printed.
};
constexpr std::size_t kEventKinds = 13;
std::string_view name_of(EventKind kind);

struct Fault {
  std::string title;                    // "crash n1 for 1.2 s".
  std::vector<std::uint32_t> machines;  // Those that it names, in its order.
  std::int64_t length = 0;
  bool strikes_all = false;
  std::string name = {};
};

struct Event {
  std::int64_t at = 0;
  std::uint32_t machine = 0;  // 0: the world itself.
  EventKind kind;
  std::uint32_t text = 0;
  std::uint32_t program = 0;  // This text names who printed. It is empty for a lone program.
  std::optional<std::uint32_t> fault = {};  // A note of a fault has its place in Timeline::faults.
  bool heals = false;                       // This note says that all faults are undone.
  std::optional<std::uint32_t> power_loss = {};  // A place in Timeline::power_losses.
  bool is_preemption = false;

  bool is_of_nemesis() const { return fault || heals; }
};

struct Operation {
  std::uint32_t client = 0;
  std::uint32_t node = 0;  // 0: unknown.
  std::int64_t called = 0;
  std::int64_t returned = kNever;
  std::uint32_t what = 0;     // Texts.
  std::uint32_t outcome = 0;  // "ok", "fail", "unknown", "pending".
  std::uint32_t answer = 0;
  std::uint32_t label = 0;  // Only operations that contradict each other have this text.
  std::uint32_t highlight = 0;  // This text says why the operation is worth a look.
};

// A call of a test's own client, as the test has made it. It may take several operations.
struct OwnCall {
  std::string client;
  std::string text;  // It has the answer, too.
  std::int64_t called = 0;
  std::int64_t returned = kNever;
  bool is_poll = false;  // It has changed nothing.
  std::uint64_t number = 0;  // It is 0 for a line that is no call, such as that of a fault.
  bool is_log = false;       // The test has written it to RC_LOG.
  std::int64_t took = 0;     // This line has the answer, which came so long after the request.
};

// A direction between two machines that was cut, or slower by some time.
struct LinkTrouble {
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  std::int64_t begin = 0;
  std::int64_t end = kNever;      // kNever: to the end of the run.
  std::int64_t clogged_by = 0;    // 0: cut.
};

struct Violation {
  std::string oracle;
  std::string message;
  std::int64_t at = 0;
  std::string verdict = {};  // How `run` begins its sentence: "broke 'token'".
  std::string machine = {};  // The failure is about this one, if that is known.
  bool blames_keelson = false;  // In a test, one of Keelson's own checks has failed.
};

struct Timeline {
  struct Machine {
    std::string name;
    bool is_node = false;
  };

  std::string scenario;
  std::uint64_t seed = 0;
  std::string repeat;  // The command that repeats the run.
  std::uint64_t digest = 0;
  std::int64_t end = 0;
  std::optional<Violation> violation;

  std::vector<Machine> machines;  // By index; 0 is the world.
  std::string about_rows;         // See Narrator::describe_rows().
  bool is_told_in_full = false;   // Its story has all messages, and all that nodes log.
  std::int32_t groups = 0;        // g0, g1, ...
  Texts texts;
  std::vector<Message> messages;  // Each by its time.
  std::vector<State> states;
  std::vector<Event> events;
  std::vector<Fault> faults;
  std::vector<sim::PowerLossEvent> power_losses;
  std::vector<Operation> operations;
  std::vector<OwnCall> own_calls;
  std::vector<std::string> own_script;  // See own_script.h.
  std::optional<std::string> parts;  // Only a storm over a cluster has these.
  std::vector<LinkTrouble> links;
  std::vector<scenarios::Race> races;
  std::optional<Comparison> comparison;
  bool is_shrunk = false;
  Needs needs;  // Empty unless the run was shrunk.
};

// Replaces each text that may come from a program.
void change_texts(Timeline& timeline, const ChangeText& changed);

// Returns the name of the program if a log line of this component is a program's output.
std::optional<std::string_view> program_in(std::string_view component);

// Returns "n1" or "n1/redis" for an event of output.
std::string program_name(const Timeline& timeline, const Event& event);

// Returns "[  1.213600s]".
std::string time_stamp(std::int64_t ns);

}  // namespace keelson::show
