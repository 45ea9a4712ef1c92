// LinearizabilityChecker: the models that are checked by a search for a linearization. It
// translates events into lines of Keelson's format.
#pragma once

#include <optional>

#include "scenarios/checker/linearizability/history_reader.h"
#include "scenarios/checker/model_checker.h"

namespace keelson::checker {

// Returns nothing if the model is not checked by that search.
std::optional<HistoryModel> searched_model_of(std::string_view name);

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
