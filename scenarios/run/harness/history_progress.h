// HistoryProgress: tells what the lines of a workload's history achieve, whatever its model.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "sim/true_time.h"

namespace keelson::programs {

class HistoryProgress {
 public:
  enum class Step : std::uint8_t { none, read, wrote, failed_to_read };

  // Takes a line in either format. Each `writer` has its own processes.
  Step add(std::string_view line, std::string_view writer, sim::TrueTime now = {});
  // If the last line has acknowledged a value, this is when that write was invoked.
  std::optional<sim::TrueTime> stored_since() const { return stored_since_; }

  // True once a key was read after a write to it was acknowledged. Until then, a store that keeps
  // nothing would give the same history.
  bool has_read_back() const { return has_read_back_; }

 private:
  struct Request {
    std::string op;
    std::string key;
    std::optional<sim::TrueTime> invoked_at = {};
  };

  Step succeed(const Request& request);

  std::map<std::string, Request> open_;  // By process.
  std::set<std::string> written_keys_;
  std::optional<sim::TrueTime> stored_since_;
  bool has_read_back_ = false;
};

}  // namespace keelson::programs
