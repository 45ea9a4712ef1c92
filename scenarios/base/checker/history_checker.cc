// Tested by tests/scenarios/checker/models_test.cc.
#include "scenarios/base/checker/history_checker.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <map>

#include "core/base/text.h"
#include "scenarios/base/checker/check_in_progress.h"
#include "scenarios/base/checker/linearizability/check_history.h"
#include "scenarios/base/checker/transactions/isolation.h"

namespace keelson::checker {

namespace {

struct NamedModel {
  std::string_view name;
  // Null for the models of LinearizabilityChecker, which separates the keys itself.
  std::unique_ptr<ModelChecker> (*make)(const CheckOptions& options) = nullptr;
};

constexpr std::array kNamedModels{
    NamedModel{"register"},
    NamedModel{"cas-register"},
    NamedModel{"kv"},
    NamedModel{"queue"},
    NamedModel{"set", make_set_checker},
    NamedModel{"set-full", make_set_checker},
    NamedModel{"linearizable-set", make_set_checker},
    NamedModel{"counter", make_counter_checker},
    NamedModel{"bank", make_bank_checker},
    NamedModel{"list-append", make_transaction_checker},
    NamedModel{"rw-register", make_transaction_checker},
};

const NamedModel* find_model(std::string_view name) {
  const auto* const found = std::ranges::find(kNamedModels, name, &NamedModel::name);
  return found == kNamedModels.end() ? nullptr : found;
}

// Checks the operations of each key with a checker of their own.
class CheckerPerKey : public ModelChecker {
 public:
  explicit CheckerPerKey(CheckOptions options) : options_(std::move(options)) {}

  Result<void> invoke(const Event& event) override {
    std::unique_ptr<ModelChecker>& checker = checkers_[event.key];
    if (!checker) checker = find_model(options_.model)->make(options_);
    return checker->invoke(event);
  }

  Result<void> complete(const Event& event) override {
    return checkers_.at(event.key)->complete(event);
  }

  // Returns the conclusion of the first invalid key, or else of the first unknown one.
  Conclusion check() override {
    Conclusion worst;
    for (const auto& [key, checker] : checkers_) {
      Conclusion found = checker->check();
      const std::string prefix = key.empty() ? "" : fmt::format("key {}: ", key);
      found.summary.insert(0, prefix);
      for (Anomaly& anomaly : found.anomalies) anomaly.explanation.insert(0, prefix);
      if (found.kind == Conclusion::Kind::invalid) return found;
      if (!found.left_open.empty()) found.left_open.insert(0, prefix);
      const bool is_worse = found.kind == Conclusion::Kind::unknown || worst.left_open.empty();
      if (worst.kind == Conclusion::Kind::valid && is_worse) worst = std::move(found);
    }
    return worst;
  }

 private:
  const CheckOptions options_;
  std::map<std::string, std::unique_ptr<ModelChecker>> checkers_;
};

Error unknown_name(std::string_view what, const std::string& name,
                   const std::vector<std::string>& names) {
  const std::string near = nearest(name, names);
  return bad_record(fmt::format("unknown {} '{}'; {}", what, name,
                                near.empty() ? fmt::format("choose from {}", fmt::join(names, ", "))
                                             : fmt::format("did you mean '{}'?", near)));
}

}  // namespace

struct HistoryChecker::State {
  explicit State(const CheckOptions& chosen)
      : options(chosen), model(make_checker(chosen)), reader(chosen, *model) {}

  const CheckOptions options;
  const std::unique_ptr<ModelChecker> model;
  EventReader reader;
  std::size_t lines = 0;
};

HistoryChecker::HistoryChecker(const CheckOptions& options)
    : state_(std::make_unique<State>(options)) {}

HistoryChecker::~HistoryChecker() = default;

Result<void> HistoryChecker::add_line(std::string_view line, std::string_view client) {
  const CheckInProgress in_progress;
  if (++state_->lines == 1) line = without_signature(line);  // The lines may be those of a file.
  if (without_margins(line).empty()) return {};
  TRY(const boost::json::value record, parse_line(line));
  return state_->reader.take(record, state_->lines, client);
}

void HistoryChecker::end_client(std::string_view client) {
  state_->reader.end_client(client);
}

void HistoryChecker::begin_final_phase(std::string_view client) {
  state_->reader.begin_final_phase(client);
}

Conclusion HistoryChecker::check() {
  const CheckInProgress in_progress;
  state_->reader.end_all();
  return conclude(state_->options, state_->reader, *state_->model);
}

std::vector<std::string> model_names() {
  std::vector<std::string> names;
  for (const NamedModel& model : kNamedModels) names.emplace_back(model.name);
  return names;
}

std::vector<std::string> isolation_names() {
  std::vector<std::string> names;
  for (const Isolation& level : kIsolations) names.emplace_back(level.name);
  return names;
}

bool is_transaction_model(std::string_view model) {
  const NamedModel* const found = find_model(model);
  return found != nullptr && found->make == make_transaction_checker;
}

Result<void> validate(const CheckOptions& options) {
  if (find_model(options.model) == nullptr) {
    return unknown_name("model", options.model, model_names());
  }
  if (find_isolation(options.isolation) == nullptr) {
    return unknown_name("isolation level", options.isolation, isolation_names());
  }
  if (!options.isolation.empty() && !is_transaction_model(options.model)) {
    return bad_record("an isolation level is only for the models list-append and rw-register");
  }
  if ((options.total || options.negative_balances) && options.model != "bank") {
    return bad_record("a total and negative balances are only for the model bank");
  }
  return {};
}

std::unique_ptr<ModelChecker> make_checker(const CheckOptions& options) {
  CHECK(validate(options).has_value());
  if (searched_model_of(options.model)) return std::make_unique<LinearizabilityChecker>(options);
  return std::make_unique<CheckerPerKey>(options);
}

Conclusion conclude(const CheckOptions& options, const EventReader& reader, ModelChecker& checker) {
  Conclusion conclusion = checker.check();
  conclusion.operations = reader.operations();
  conclusion.ok_operations = reader.ok_operations();
  if (conclusion.ok_operations == 0) {
    conclusion.kind = Conclusion::Kind::unknown;
    conclusion.summary = "no operation succeeded";
  }
  if (conclusion.kind != Conclusion::Kind::valid) conclusion.left_open.clear();
  std::string model = options.model;
  if (is_transaction_model(options.model)) {
    model += fmt::format(", {}", find_isolation(options.isolation)->name);
  }
  std::vector<std::string> names;
  for (const Anomaly& anomaly : conclusion.anomalies) names.push_back(anomaly.name);
  if (conclusion.kind == Conclusion::Kind::valid) {
    conclusion.summary = fmt::format("valid ({}): {} operations, of which {} succeeded", model,
                                     conclusion.operations, conclusion.ok_operations);
  } else if (conclusion.kind == Conclusion::Kind::invalid) {
    conclusion.summary = fmt::format("invalid ({}): {}", model, fmt::join(names, ", "));
  } else {
    conclusion.summary = fmt::format("unknown ({}): {}", model, conclusion.summary);
  }
  return conclusion;
}

std::string describe(const Conclusion& conclusion) {
  std::string text = conclusion.summary;
  if (!conclusion.left_open.empty()) text += "\nleft open: " + conclusion.left_open;
  for (const Anomaly& anomaly : conclusion.anomalies) {
    text += fmt::format("\n{}: {}", anomaly.name, anomaly.explanation);
  }
  return text;
}

}  // namespace keelson::checker
