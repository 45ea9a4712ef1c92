// LongPolls: knows how long SQS may keep a request before it answers. A receive names its own wait,
// or has that of its queue.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "core/runtime/clock.h"

namespace keelson::scenarios {

class LongPolls {
 public:
  // REQUIRES: it gets every request to SQS, because it learns the queues' waits from them.
  Duration wait_of(std::string_view operation, const std::string& json);

 private:
  // It keeps the longest wait that a queue was ever given, since a change may have failed.
  std::map<std::string, Duration> waits_by_queue_;
};

}  // namespace keelson::scenarios
