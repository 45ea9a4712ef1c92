// RecordedHistory: the operations of a generated workload, as lines for the history checker and as
// events of the run's trace.
#pragma once

#include <string>
#include <vector>

#include "scenarios/base/checker/check_options.h"
#include "scenarios/base/checker/linearizability/history.h"
#include "scenarios/base/checker/reading/json_values.h"
#include "scenarios/programs/protocols/base/generated_workload.h"
#include "scenarios/programs/protocols/base/timed_operations.h"

namespace keelson::programs {

class RecordedHistory {
 public:
  struct Invocation {
    std::size_t session = 0;
    std::uint64_t traced = 0;
    std::size_t number = 0;  // See operations().
  };

  RecordedHistory(const GeneratedWorkload::Setting& setting, checker::CheckOptions options)
      : setting_(setting), options_(std::move(options)), operations_(setting.client.host.name) {}

  Invocation invoke(std::size_t session, const std::string& server, const std::string& op,
                    const boost::json::value& value);
  // `trouble` says why the outcome is not ok.
  void complete(const Invocation& invocation, checker::Outcome outcome,
                const boost::json::value& value, const std::string& trouble);

  // Call it when an operation that changes something has completed with success.
  void note_write(const Invocation& invocation) const;

  // Fails the run if the history is invalid. Unless `is_final`, the history is checked only when it
  // has grown by a quarter, which keeps the total work linear.
  void check(bool is_final);

  const TimedOperations& operations() const { return operations_; }

 private:
  const GeneratedWorkload::Setting setting_;
  const checker::CheckOptions options_;
  std::vector<std::string> lines_;
  TimedOperations operations_;
  std::size_t checked_lines_ = 0;
};

// Returns a number for a text of digits, so that explanations show 7 and not "7".
boost::json::value element_of(std::string_view text);

}  // namespace keelson::programs
