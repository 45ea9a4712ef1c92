// Checks histories: cuts them by object, gathers what is evidence, and lets the search decide.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/checker/history_checker.h"
#include "scenarios/base/checker/linearizability/history.h"
#include "scenarios/base/checker/linearizability/history_reader.h"
#include "scenarios/base/checker/linearizability/linearizability.h"

namespace keelson::checker {

// The part of a history that is about one object.
struct ObjectHistory {
  std::string key;
  History history;
  std::vector<std::size_t> source;  // By operation: its position in the whole history.
};

// In the order of the keys.
std::vector<ObjectHistory> cut_by_key(const History& history);

struct ObjectOptions {
  ModelKind model = ModelKind::objects;
  bool starts_anywhere = false;  // See ObjectModel::Options. Only for ModelKind::objects.
};

// Checks one object. Operations are named by their positions in `history`; `describe` is only asked
// during the call.
LinearizabilityResult check_object(const History& history, const ObjectOptions& options,
                                   const Budget& budget, const Describe& describe);

struct HistoryResult {
  Verdict verdict = Verdict::linearizable;
  std::uint64_t steps = 0;
  std::size_t objects = 0;
  std::size_t undecided_objects = 0;
  // The first object that is refuted, or else the first that was not decided: its key, and what was
  // found, with operations named by their positions in that object's history (cut_by_key).
  std::string key;
  LinearizabilityResult found;
  // If every object is linearizable: an order for each, in the order of the keys, with operations
  // named by their positions in the whole history.
  std::vector<std::vector<std::size_t>> orders;
};

// Checks each object of `history`, until one is refuted. The budget is for each object.
HistoryResult check_history(const History& history, ModelKind model, const Budget& budget,
                            const Describe& describe);

// Returns nothing if the model is not checked by that search.
std::optional<HistoryModel> searched_model_of(std::string_view name);

// LinearizabilityChecker: the models that are checked by a search for a linearization. It
// translates events into lines of Keelson's format.
class LinearizabilityChecker : public ModelChecker {
 public:
  // REQUIRES: searched_model_of() knows the model.
  explicit LinearizabilityChecker(const CheckOptions& options);

  Result<void> invoke(const Event& event) override;
  Result<void> complete(const Event& event) override;
  Conclusion check() override;

  // Instead of check(), for a caller that runs the search itself.
  History take_history() { return reader_.take_history(); }
  // Knossos's cas-register takes a read of nil for one whose result is unknown.
  std::size_t ignored_reads() const { return ignored_reads_; }

 private:
  const CheckOptions options_;
  const HistoryModel model_;
  HistoryReader reader_;
  std::size_t ignored_reads_ = 0;
};

}  // namespace keelson::checker
