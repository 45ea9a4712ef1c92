// SetHistory: the adds and reads of a set that only grows, with its elements numbered.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "scenarios/checker/reading/event_reader.h"
#include "scenarios/checker/reading/value_numbers.h"

namespace keelson::checker {

// An event, by its position and its line.
struct Moment {
  std::size_t position = kNone;  // kNone if it never happened.
  std::size_t line = 0;
};

struct SetElement {
  Moment added;         // The first invocation of an add that did not fail.
  Moment acknowledged;  // The first completion of an add that succeeded.
  Moment read;          // The first completion of a read that returned it.
  std::size_t failed_line = 0;
};

struct SetRead {
  std::size_t invoked = 0;  // A position.
  Moment completed;
  std::vector<std::uint32_t> elements;  // Sorted.
  bool is_called_final = false;         // The operation is "final-read".
  std::size_t final_phase = 0;          // As in Event.
  std::string replica;                  // As in Event.

  bool has(std::uint32_t element) const;
};

class SetHistory {
 public:
  Result<void> invoke(const Event& event);
  Result<void> complete(const Event& event);

  const std::vector<SetElement>& elements() const { return elements_; }
  // Returns the reads that succeeded, in the order of their completions.
  const std::vector<SetRead>& reads() const { return reads_; }
  // Returns the last position at which an add was invoked or acknowledged.
  std::size_t last_add() const { return last_add_; }
  std::string text(std::uint32_t element) const { return numbers_.text(element); }

 private:
  std::uint32_t number_of(const boost::json::value& value);
  Result<void> complete_read(const Event& event);

  ValueNumbers numbers_;
  std::vector<SetElement> elements_;
  std::vector<SetRead> reads_;
  std::size_t last_add_ = 0;
};

}  // namespace keelson::checker
