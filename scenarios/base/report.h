// Report: what a run has to say: its first failure, the paths it reached, what its clients did.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "scenarios/base/evidence.h"
#include "scenarios/base/failure.h"
#include "sim/true_time.h"

namespace keelson::scenarios {

// The oracle of a failure that is a bug or a limit of the simulator, and not of what it runs.
inline constexpr std::string_view kSimulatorFault = "simulator";

class Report {
 public:
  // Keeps the first failure of the run: what comes after it may be its consequence. `kind` names
  // what went wrong among the oracle's possibilities; with the oracle it is the fingerprint.
  void fail(std::string_view oracle, std::string_view kind, std::string message, sim::TrueTime at,
            FailureFacts facts = {}) {
    if (failure_) return;
    Failure failure{.oracle = std::string(oracle),
                    .message = {},
                    .fingerprint = std::string(oracle) + "/" + std::string(kind),
                    .at = at,
                    .facts = std::move(facts)};
    add_to_message(failure, std::move(message));
    if (!excuse_ || !excuse_(failure)) failure_ = std::move(failure);
  }
  // A failure for which `excuse` returns true is dropped, and the run goes on. It may be empty.
  void set_excuse(std::function<bool(const Failure&)> excuse) { excuse_ = std::move(excuse); }
  // Drops a failure that has ended the run, but is accepted.
  void withdraw_failure() { failure_.reset(); }
  // Appends what a reader of the failure should also know. Does nothing if there is none.
  void add_to_failure(std::string_view text) {
    if (failure_) add_to_message(*failure_, std::string(text));
  }
  // Returns the failure, for facts that are learnt later. It is null if there is none.
  Failure* failure_to_complete() { return failure_ ? &*failure_ : nullptr; }
  bool failed() const { return failure_.has_value(); }
  const std::optional<Failure>& failure() const { return failure_; }

  // A path that the scenario itself was to take ("probe: a 200 was contested").
  // REQUIRES: string literals.
  void reached(std::string_view path, std::uint64_t times = 1) {
    if (times != 0) reached_[path] += times;
  }
  // A number for people: operations by outcome, probes by status, steps of a check.
  void count(std::string_view what, std::uint64_t times = 1) { counts_[what] += times; }

  // Notes that the run has checked a promise, named as in fail().
  void checked(std::string_view promise) { evidence_.promises[std::string(promise)] = 1; }
  // Adds a sentence to the verdict, without failing the run. Equal sentences of several runs are
  // shown once, so it should have no times in it.
  void warn(std::string sentence) { evidence_.warnings[std::move(sentence)] = 1; }
  Evidence& evidence() { return evidence_; }
  const Evidence& evidence() const { return evidence_; }

  const std::map<std::string_view, std::uint64_t>& reached_counts() const { return reached_; }
  const std::map<std::string_view, std::uint64_t>& counts() const { return counts_; }

 private:
  std::optional<Failure> failure_;
  std::map<std::string_view, std::uint64_t> reached_;
  std::map<std::string_view, std::uint64_t> counts_;
  Evidence evidence_;
  std::function<bool(const Failure&)> excuse_;
};

}  // namespace keelson::scenarios
