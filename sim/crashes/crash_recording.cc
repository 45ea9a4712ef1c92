// Tested by tests/sim/crash_points_test.cc.
#include "sim/crashes/crash_recording.h"

#include <fmt/format.h>

namespace keelson::sim {

namespace {

constexpr Duration kSyncLatency = std::chrono::microseconds(500);

}  // namespace

CrashRecording::CrashRecording(const DiskContent& initial) {
  tree_.add(initial);
  keep_state();
  keep_moment("before the first operation");
}

void CrashRecording::note(std::string text) {
  notes_.push_back(std::move(text));
  moments_.back().notes = notes_.size();
}

void CrashRecording::on_changed(const std::string& operation, const std::vector<Entry>& images) {
  const std::size_t number = operations_.size();
  for (const Entry& image : images) pending_.push_back({number, image, image.change_count() - 1});
  keep_state();
  begin(operation);
  end(number);
}

Result<void> CrashRecording::sync(const std::string& operation, const Entry& image) {
  const std::size_t number = operations_.size();
  const std::uint64_t until = image.change_count();
  begin(operation);
  scheduler_->sleep_for(kSyncLatency);
  image.make_durable(until);
  std::erase_if(pending_, [&](const CrashState::Change& change) {
    return change.image == image && change.number < until;
  });
  keep_state();
  end(number);
  return {};
}

void CrashRecording::begin(const std::string& operation) {
  operations_.push_back({.text = operation});
  keep_moment(fmt::format("while {} was under way: {}", operations_.size(), operation));
}

void CrashRecording::end(std::size_t operation) {
  operations_[operation].has_ended = true;
  keep_moment(fmt::format("after {}: {}", operation + 1, operations_[operation].text));
}

void CrashRecording::keep_moment(std::string where) {
  std::uint64_t ended = moments_.empty() ? 0 : moments_.back().ended;
  while (ended < operations_.size() && operations_[ended].has_ended) ++ended;
  moments_.push_back({.where = std::move(where),
                      .ended = ended,
                      .begun = operations_.size(),
                      .notes = notes_.size(),
                      .state = state_});
}

void CrashRecording::keep_state() {
  std::vector<CrashState::Change> pending = pending_;
  std::vector<Entry*> images;
  for (CrashState::Change& change : pending) images.push_back(&change.image);
  DiskTree disk = tree_.copy(images);
  state_ = std::make_shared<CrashState>(CrashState{std::move(disk), std::move(pending)});
}

}  // namespace keelson::sim
