// Tested by tests/scenarios/checker/models_test.cc.
#include "scenarios/checker/history_checker.h"

#include <boost/json.hpp>

#include "core/base/text.h"
#include "scenarios/checker/check_in_progress.h"
#include "scenarios/checker/model_checker.h"

namespace keelson::checker {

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
  ++state_->lines;
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (line.starts_with(kByteOrderMark)) line.remove_prefix(kByteOrderMark.size());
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

}  // namespace keelson::checker
