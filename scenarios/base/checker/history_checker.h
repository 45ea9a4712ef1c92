// HistoryChecker: takes a history line by line while it happens, and checks it against a model
// that is chosen by name. docs/testing/checker.md has the formats and the models.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "core/base/result.h"
#include "scenarios/base/checker/check_options.h"
#include "scenarios/base/checker/reading/event_reader.h"

namespace keelson::checker {

class HistoryChecker {
 public:
  // REQUIRES: validate(options) succeeds.
  explicit HistoryChecker(const CheckOptions& options);
  ~HistoryChecker();

  // Adds one line of JSON, in Keelson's format or in Jepsen's. Lines must be added in the order in
  // which they happened; explanations number them from 1. A blank line is counted and ignored.
  //
  // Each `client` has its own process names, and a named client may leave "process" out.
  // Errors: invalid_argument. The message says what is wrong, but not where.
  Result<void> add_line(std::string_view line, std::string_view client = {});

  // The client has ended, so the outcome of its open operations is unknown. It may start again.
  void end_client(std::string_view client);

  // The faults are over, and the client starts to look for what was lost. Call it at each such
  // start: the client's n-th read then repeats the n-th read of its earlier start.
  void begin_final_phase(std::string_view client);

  // Call it once, after the last line. The outcome of open operations is unknown.
  Conclusion check();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// ModelChecker: takes the events of a history, and decides whether one model allows them.
class ModelChecker : public EventSink {
 public:
  // Call it once, after every operation was completed. It leaves the counts of operations at zero,
  // and fills in the summary only to say why the result is unknown.
  virtual Conclusion check() = 0;
};

// REQUIRES: validate(options) succeeds.
std::unique_ptr<ModelChecker> make_checker(const CheckOptions& options);

// Checks a history that `reader` has given to `checker`, and completes the conclusion.
Conclusion conclude(const CheckOptions& options, const EventReader& reader, ModelChecker& checker);

// The models that make_checker() chooses from. Each checks the operations of one key.
std::unique_ptr<ModelChecker> make_set_checker(const CheckOptions& options);
std::unique_ptr<ModelChecker> make_counter_checker(const CheckOptions& options);
std::unique_ptr<ModelChecker> make_bank_checker(const CheckOptions& options);
std::unique_ptr<ModelChecker> make_transaction_checker(const CheckOptions& options);

}  // namespace keelson::checker
