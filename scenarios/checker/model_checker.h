// ModelChecker: takes the events of a history, and decides whether one model allows them.
#pragma once

#include <memory>

#include "scenarios/checker/check_options.h"
#include "scenarios/checker/reading/event_reader.h"

namespace keelson::checker {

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
