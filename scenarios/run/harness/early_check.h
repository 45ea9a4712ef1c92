// EarlyCheck: checks a history while it grows, so that a run can stop soon after it has failed. A
// checker works only once, so each check starts afresh.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "scenarios/checker/history_checker.h"

namespace keelson::programs {

class EarlyCheck {
 public:
  // `options` outlive this object.
  explicit EarlyCheck(const std::optional<checker::CheckOptions>& options);

  // Takes a line that a checker has accepted, or no line if the client has ended.
  void add(std::string client, std::optional<std::string> line);
  // This is true ever less often, which bounds the cost of the checks.
  bool is_due() const { return entries_.size() > checked_ + checked_ / 2; }
  // Returns a conclusion only if no later line can make the history valid.
  std::optional<checker::Conclusion> find_anomaly();

 private:
  struct Entry {
    std::string client;
    std::optional<std::string> line;
  };

  const checker::CheckOptions* const options_;  // Null: there are no early checks.
  std::vector<Entry> entries_;
  std::size_t checked_ = 0;
};

}  // namespace keelson::programs
