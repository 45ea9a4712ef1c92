// Reads histories of JSON lines; the format is in docs/testing/checker.md.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "scenarios/base/checker/linearizability/history.h"
#include "scenarios/base/checker/reading/json_values.h"

namespace keelson::checker {

// What the operations of a file are: `register` and `kv` differ in the names of the operations, not
// in what they do.
enum class HistoryModel { reg, kv, queue };

std::optional<HistoryModel> history_model_of(std::string_view name);

constexpr ModelKind kind_of(HistoryModel model) {
  return model == HistoryModel::queue ? ModelKind::queues : ModelKind::objects;
}

// Builds a history from the lines of Keelson's format, one at a time.
class HistoryReader {
 public:
  explicit HistoryReader(HistoryModel model);
  ~HistoryReader();

  // Errors: invalid_argument.
  Result<void> take(const boost::json::value& line, std::size_t number);
  History take_history();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// Errors: invalid_argument, with "FILE:LINE: what is wrong". `file` is for that message only.
Result<History> read_history(std::string_view text, HistoryModel model, const std::string& file);

}  // namespace keelson::checker
