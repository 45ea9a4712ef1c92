#include "scenarios/base/checker/anomaly_list.h"

#include <fmt/format.h>

namespace keelson::checker {

void AnomalyList::add(std::string_view name, const std::function<std::string()>& explain,
                      std::vector<std::size_t> lines, std::string missing) {
  for (Counted& kind : kinds_) {
    if (kind.first.name != name) continue;
    ++kind.count;
    return;
  }
  kinds_.push_back({.first = {.name = std::string(name),
                              .explanation = explain(),
                              .lines = std::move(lines),
                              .missing = std::move(missing)}});
}

Conclusion AnomalyList::conclusion() const {
  Conclusion conclusion;
  for (const Counted& kind : kinds_) {
    conclusion.kind = Conclusion::Kind::invalid;
    Anomaly& anomaly = conclusion.anomalies.emplace_back(kind.first);
    if (kind.count > 1) anomaly.explanation += fmt::format("\n({} more like it)", kind.count - 1);
  }
  return conclusion;
}

}  // namespace keelson::checker
