// These types hold the options of a check, and its conclusion.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "scenarios/base/checker/linearizability/linearizability.h"

namespace keelson::checker {

// LineNames: how an explanation points to lines of a history. The reader of a file looks for their
// numbers, and the reader of a run for their times.
struct LineNames {
  // Returns a text such as "2.300 s". Without one, a line is named by its number.
  std::function<std::string(std::size_t line)> time_of = {};

  // "in line 12", or "at 2.300 s".
  std::string where(std::size_t line) const;
  // "line 12", or "at 2.300 s".
  std::string name(std::size_t line) const;
  // "lines 7 and 9", or "2.100 s to 2.300 s". `last` is 0 if the operation never ended.
  std::string span(std::size_t first, std::size_t last) const;
};

struct CheckOptions {
  // One of model_names().
  std::string model;
  // For list-append and rw-register: one of isolation_names(). Empty means strict-serializable.
  std::string isolation = {};
  // For bank: the sum of all balances. By default it is the sum in the first read.
  std::optional<std::int64_t> total = {};
  // For bank: accounts may be overdrawn.
  bool negative_balances = false;
  // For Jepsen's format: whether each value is a pair [key value]. By default the first operation
  // decides.
  std::optional<bool> independent = {};
  // For the models that search for a linearization. It applies to each key.
  Budget budget = {};
  // It applies to the explanations of anomalies.
  LineNames line_names = {};
};

std::vector<std::string> model_names();
std::vector<std::string> isolation_names();

// Returns true for the models that have an isolation level.
bool is_transaction_model(std::string_view model);

// Errors: invalid_argument for an unknown name, or an option that the model does not have.
Result<void> validate(const CheckOptions& options);

// One kind of wrong behaviour, with its smallest example.
struct Anomaly {
  std::string name;         // Such as "G-single" or "lost elements". It has no numbers of the run.
  std::string explanation;  // A few lines, without a final newline.
  // It has a line of each operation that the explanation shows.
  std::vector<std::size_t> lines = {};
  // For a set: the element that the later of those two operations, a read, should have returned.
  std::string missing = {};
};

struct Conclusion {
  enum class Kind { valid, invalid, unknown };

  Kind kind = Kind::valid;
  // One line: what was checked, which anomalies were found, or why the result is unknown.
  std::string summary = {};
  // Empty unless the history is invalid. The most basic anomaly comes first.
  std::vector<Anomaly> anomalies = {};
  std::size_t operations = 0;
  std::size_t ok_operations = 0;
  // For a valid history: a sentence on what the check could not rule out. It is empty if the
  // verdict is exact.
  std::string left_open = {};
};

// The summary, what it leaves open and each anomaly, without a final newline.
std::string describe(const Conclusion& conclusion);

}  // namespace keelson::checker
