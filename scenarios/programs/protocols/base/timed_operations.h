// TimedOperations: remembers when each line of a history was written, and which operation it
// belongs to. The checker names operations by their lines, but a person looks for them by their
// times.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/checker/check_options.h"
#include "scenarios/base/checker/linearizability/history.h"
#include "scenarios/base/contradiction.h"

namespace keelson::programs {

class TimedOperations {
 public:
  // `client` names the machine that asks.
  explicit TimedOperations(std::string client) : client_(std::move(client)) {}

  // `what` is such as "add 7". `server` may be empty. Returns the number of the operation.
  std::size_t invoke(std::size_t line, sim::TrueTime at, std::string server, std::string what);
  // `result` is empty if the reply only acknowledges.
  void complete(std::size_t operation, std::size_t line, sim::TrueTime at, checker::Outcome outcome,
                std::string result);

  // Takes a line of a workload's history, in either format. Each `writer` has its own processes.
  // A line that is neither an invocation nor a completion is ignored.
  void add_line(std::string_view text, std::size_t line, sim::TrueTime at, std::string_view writer);

  scenarios::ContradictingOperation describe(std::size_t operation) const;
  // Returns the operations that the explanation names, in the order of their invocations.
  scenarios::Contradiction named_in(const checker::Anomaly& anomaly) const;
  // Returns options with which a checker explains by times. This object outlives them.
  checker::CheckOptions telling_times(checker::CheckOptions options) const;

 private:
  struct Operation {
    std::string server;
    std::string what;
    sim::TrueTime called;
    sim::TrueTime returned;
    checker::Outcome outcome = checker::Outcome::unknown;
    std::string result = {};
  };
  struct Line {
    std::size_t operation = 0;
    sim::TrueTime at;
  };

  const std::string client_;
  std::vector<Operation> operations_;
  std::map<std::size_t, Line> lines_;        // By their numbers.
  std::map<std::string, std::size_t> open_;  // The operation of each process of add_line().
};

}  // namespace keelson::programs
