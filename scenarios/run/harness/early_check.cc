// Tested by tests/scenarios/programs/test_workloads.py.
#include "scenarios/run/harness/early_check.h"

#include <algorithm>
#include <utility>

namespace keelson::programs {

// The models of sets take the last read as final, which in a storm it is not.
EarlyCheck::EarlyCheck(const std::optional<checker::CheckOptions>& options)
    : options_(options && options->model.find("set") == std::string::npos ? &*options : nullptr) {}

void EarlyCheck::add(std::string client, std::optional<std::string> line) {
  if (options_ != nullptr) entries_.push_back({std::move(client), std::move(line)});
}

std::optional<checker::Conclusion> EarlyCheck::find_anomaly() {
  if (options_ == nullptr) return std::nullopt;
  checked_ = entries_.size();
  checker::HistoryChecker fresh(*options_);
  for (const auto& [client, line] : entries_) {
    if (!line) fresh.end_client(client);
    if (line && !fresh.add_line(*line, client)) return std::nullopt;
  }
  checker::Conclusion conclusion = fresh.check();
  // A transaction may be recorded only when it ends, after another has read what it wrote.
  const auto may_pass = [](const checker::Anomaly& each) { return each.name == "garbage read"; };
  if (conclusion.kind != checker::Conclusion::Kind::invalid ||
      std::ranges::any_of(conclusion.anomalies, may_pass)) {
    return std::nullopt;
  }
  return conclusion;
}

}  // namespace keelson::programs
