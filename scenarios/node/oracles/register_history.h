// RegisterHistory: checks that no read of one key returns a value that was overwritten before the
// read began, or never written. That is less than linearizability, but it can excuse the writes
// that an operator has given up in a recovery. The empty value means that the key is absent.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/node/clients/time_span.h"
#include "scenarios/stage/history.h"
#include "sim/true_time.h"

namespace keelson::scenarios {

class RegisterHistory {
 public:
  // Says whether a write may be gone for a read that ends at `seen`.
  using MayUndo = std::function<bool(TimeSpan write, sim::TrueTime seen)>;

  // Returns the write's number. Its outcome is unknown until end_write(). A write without a value
  // may have written any.
  std::size_t begin_write(std::optional<std::string> value, sim::TrueTime now);
  void end_write(std::size_t write, Outcome outcome, sim::TrueTime now);
  void set_value(std::size_t write, std::string value) { writes_[write].value = std::move(value); }
  void note_read(std::string value, TimeSpan span) { reads_.push_back({std::move(value), span}); }

  // Describes the first wrong read, if any. A write that may be undone may also leave the key
  // absent. `may_undo` may be empty.
  std::optional<std::string> check(const MayUndo& may_undo) const;

 private:
  struct Write {
    std::optional<std::string> value;
    TimeSpan span;
    Outcome outcome = Outcome::unknown;
  };
  struct Read {
    std::string value;
    TimeSpan span;
  };

  std::vector<Write> writes_{{"", {{}, {}}, Outcome::ok}};
  std::vector<Read> reads_;
};

}  // namespace keelson::scenarios
