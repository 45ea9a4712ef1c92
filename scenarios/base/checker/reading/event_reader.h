// EventReader: turns the records of a history into events. It pairs each completion with its
// invocation, and hides the differences between Keelson's format and Jepsen's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "scenarios/base/checker/check_options.h"
#include "scenarios/base/checker/linearizability/history.h"
#include "scenarios/base/checker/reading/json_values.h"

namespace keelson::checker {

// An invocation or a completion. The references are valid only while the event is being handled.
struct Event {
  const std::string& process;
  const std::string& op;
  const std::string& key;              // Empty if the history has no keys.
  const boost::json::value& argument;  // The value of the invocation.
  const boost::json::value& value;     // The value of this record; null if it has none.
  const boost::json::value& record;    // Null if the history ended before the operation did.
  bool is_jepsen = false;
  Outcome outcome = Outcome::unknown;  // Only for a completion.
  // Positions number the events from 1. Unlike lines, no two are equal.
  std::size_t position = 0;
  std::size_t line = 0;
  std::size_t invoked_position = 0;
  std::size_t invoked_line = 0;
  // False if the history has only the completion, so that the operation may have begun at any time.
  bool has_invocation = true;
  // If the operation was invoked in the final phase: the position at which that began. Otherwise 0.
  std::size_t final_phase = 0;
  // Operations with the same text here ask the same replica. It is empty if that is not known.
  std::string_view replica = {};
};

class EventSink {
 public:
  virtual ~EventSink() = default;

  // Errors: invalid_argument: the operation or its value does not fit the model.
  virtual Result<void> invoke(const Event& event) = 0;
  // Called once for each invocation. It must not fail if the outcome is unknown and there is no
  // record.
  virtual Result<void> complete(const Event& event) = 0;
};

class EventReader {
 public:
  // `sink` outlives this object.
  EventReader(const CheckOptions& options, EventSink& sink);
  ~EventReader();

  // `client` is as in HistoryChecker::add_line(). Errors: invalid_argument.
  Result<void> take(const boost::json::value& record, std::size_t line, std::string_view client);
  // Completes the open operations of a client, or of all, with an unknown outcome.
  void end_client(std::string_view client);
  void end_all();
  // See HistoryChecker::begin_final_phase().
  void begin_final_phase(std::string_view client);

  std::size_t operations() const;
  std::size_t ok_operations() const;
  // Returns what makes the history doubtful, one sentence each.
  std::vector<std::string> warnings() const;

 private:
  class State;
  std::unique_ptr<State> state_;
};

// Gives all events of a text to `reader`, and ends it. See read_records() for the text and errors.
Result<void> read_events(std::string_view text, const std::string& file, EventReader& reader);

inline Error bad_record(std::string what) {
  return {ErrorCode::invalid_argument, std::move(what)};
}

// The error for an operation that the model lacks. `known` lists those that it has.
Error unknown_operation(const Event& event, std::string_view known);

// TimeOrder: notices when the times of records contradict the order of their lines, as in two logs
// that were joined. Only the order of lines counts, so the verdict may then be wrong either way.
class TimeOrder {
 public:
  // A record without an integer "time" is ignored.
  void take(const boost::json::value& record, std::size_t line);
  // Names the first contradiction. It is empty if there is none.
  const std::string& warning() const { return warning_; }

 private:
  std::optional<std::int64_t> latest_;
  std::size_t latest_line_ = 0;
  std::string warning_;
};

// Returns the warning for the records of a text, as far as they are well-formed.
std::string warning_about_times(std::string_view text);

}  // namespace keelson::checker
