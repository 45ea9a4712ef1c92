// A set that only grows: nothing acknowledged is lost, and nothing appears from nowhere.
//
// "set" and "set-full" allow stale reads before the final ones. "linearizable-set" needs no search:
// a history is linearizable if its reads form a chain and agree with the order in real time.
// Tested by tests/scenarios/checker/models_test.cc and brute_force_test.cc.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "scenarios/base/checker/anomaly_list.h"
#include "scenarios/base/checker/history_checker.h"
#include "scenarios/base/checker/reading/event_reader.h"
#include "scenarios/base/checker/reading/value_numbers.h"

namespace keelson::checker {

namespace {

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

  bool has(std::uint32_t element) const { return std::ranges::binary_search(elements, element); }
};

// SetHistory: the adds and reads of a set that only grows, with its elements numbered.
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

void keep_first(Moment& first, std::size_t position, std::size_t line) {
  if (position < first.position) first = {.position = position, .line = line};
}

Result<void> SetHistory::invoke(const Event& event) {
  if (event.op == "read" || event.op == "final-read") return {};
  if (event.op != "add") return unknown_operation(event, "add, read");
  if (event.value.is_null()) return bad_record("add needs a \"value\" other than null");
  last_add_ = event.position;
  return {};
}

Result<void> SetHistory::complete(const Event& event) {
  if (event.op != "add")
    return event.outcome == Outcome::ok ? complete_read(event) : Result<void>();
  const std::uint32_t number = number_of(event.argument);
  SetElement& element = elements_[number];
  if (event.outcome == Outcome::fail) {
    element.failed_line = event.line;
    return {};
  }
  keep_first(element.added, event.invoked_position, event.invoked_line);
  if (event.outcome == Outcome::ok) {
    keep_first(element.acknowledged, event.position, event.line);
    last_add_ = event.position;
  }
  return {};
}

std::uint32_t SetHistory::number_of(const boost::json::value& value) {
  const std::uint32_t number = numbers_.number_of(value);
  elements_.resize(numbers_.size());
  return number;
}

Result<void> SetHistory::complete_read(const Event& event) {
  const bool is_empty = event.value.is_null() && event.is_jepsen;
  if (!is_empty && !event.value.is_array()) {
    return bad_record("a read of a set should return a list, not " + short_text_of(event.value));
  }
  reads_.push_back({.invoked = event.invoked_position,
                    .completed = {.position = event.position, .line = event.line},
                    .elements = {},
                    .is_called_final = event.op == "final-read",
                    .final_phase = event.final_phase,
                    .replica = std::string(event.replica)});
  if (is_empty) return {};
  std::vector<std::uint32_t>& returned = reads_.back().elements;
  for (const boost::json::value& value : event.value.get_array()) {
    returned.push_back(number_of(value));
    keep_first(elements_[returned.back()].read, event.position, event.line);
  }
  std::sort(returned.begin(), returned.end());
  return {};
}

class SetChecker : public ModelChecker {
 public:
  explicit SetChecker(const CheckOptions& options)
      : trusts_reads_(options.model != "set"),
        is_linearizable_(options.model == "linearizable-set"),
        names_(options.line_names) {}

  Result<void> invoke(const Event& event) override { return history_.invoke(event); }
  Result<void> complete(const Event& event) override { return history_.complete(event); }

  Conclusion check() override {
    if (history_.reads().empty()) {
      return {.kind = Conclusion::Kind::unknown, .summary = "the set was never read"};
    }
    sort_known_elements();
    for (const SetRead& read : history_.reads()) {
      if (trusts_reads_) check_duplicates(read);
      if (is_linearizable_) check_is_fresh(read);
    }
    check_unexpected();
    check_final_reads();
    if (is_linearizable_ && anomalies_.is_empty()) check_contents_existed();
    Conclusion conclusion = anomalies_.conclusion();
    conclusion.left_open = left_open_;
    return conclusion;
  }

 private:
  // From this moment on, an element is certainly in the set.
  struct Known {
    Moment since;
    std::uint32_t element = 0;
    bool is_by_read = false;
  };

  static bool is_unexpected(const SetElement& element) {
    return element.read.position < element.added.position;
  }

  void sort_known_elements() {
    for (std::uint32_t number = 0; number < history_.elements().size(); ++number) {
      const SetElement& element = history_.elements()[number];
      const bool is_by_read = trusts_reads_ && !is_unexpected(element) &&
                              element.read.position < element.acknowledged.position;
      const Moment since = is_by_read ? element.read : element.acknowledged;
      if (since.position != kNone) known_.push_back({since, number, is_by_read});
    }
    std::ranges::stable_sort(known_, {}, [](const Known& each) { return each.since.position; });
  }

  // Returns the first element that was known before `position` and is not in the read, or null.
  // The work is bounded by the size of the read.
  const Known* first_missing(const SetRead& read, std::size_t position) const {
    for (const Known& known : known_) {
      if (known.since.position > position) break;
      if (!read.has(known.element)) return &known;
    }
    return nullptr;
  }

  void check_duplicates(const SetRead& read) {
    const auto twice = std::ranges::adjacent_find(read.elements);
    if (twice == read.elements.end()) return;
    const auto explain = [&] {
      return fmt::format("the read {} returns {} twice", names_.where(read.completed.line),
                         history_.text(*twice));
    };
    anomalies_.add("duplicate element", explain, {read.completed.line});
  }

  void check_is_fresh(const SetRead& read) {
    if (const Known* const missing = first_missing(read, read.invoked)) {
      report_missing("stale read", *missing, "the read", read);
    }
  }

  void check_unexpected() {
    for (std::uint32_t number = 0; number < history_.elements().size(); ++number) {
      const SetElement& element = history_.elements()[number];
      if (!is_unexpected(element)) continue;
      std::vector<std::size_t> lines = {element.read.line};
      if (element.failed_line != 0) lines.push_back(element.failed_line);
      const auto explain = [&] {
        return fmt::format(
            "the read {} returns {}, {}", names_.where(element.read.line), history_.text(number),
            element.failed_line == 0 ? "which had not been added"
                                     : "whose add failed " + names_.where(element.failed_line));
      };
      anomalies_.add("unexpected element", explain, std::move(lines));
    }
  }

  void check_final_reads() {
    const std::vector<SetRead>& reads = history_.reads();
    const SetRead& last = *std::ranges::max_element(reads, {}, &SetRead::invoked);
    for (const Known& known : known_) {
      if (known.since.position > last.invoked || last.has(known.element)) continue;
      report_missing("lost element", known, "the last read", last);
    }
    std::map<std::string_view, std::size_t> last_of_replica;
    bool has_marks = false;
    for (const SetRead& read : reads) {
      last_of_replica[read.replica] = std::max(last_of_replica[read.replica], read.invoked);
      has_marks = has_marks || read.is_called_final || read.final_phase != 0;
    }
    for (const SetRead& read : reads) {
      // A replica may catch up while it is asked again and again.
      const bool is_repeated =
          !read.replica.empty() && read.invoked < last_of_replica[read.replica];
      if (&read != &last && !is_repeated) check_if_final(read, has_marks);
    }
  }

  // If the history marks no read as final, those after the last add are.
  void check_if_final(const SetRead& read, bool has_marks) {
    const bool is_final = has_marks ? read.is_called_final || read.final_phase != 0
                                    : read.invoked > history_.last_add();
    if (!is_final) return;
    const bool is_by_phase = read.final_phase != 0 && !read.is_called_final;
    const Known* const missing = first_missing(read, is_by_phase ? read.final_phase : read.invoked);
    if (missing == nullptr) return;
    // Jepsen's set-full reads all the time, so its reads after the last add may just be stale.
    if (has_marks || !trusts_reads_) {
      report_missing("lost element", *missing, "a final read", read);
    } else if (left_open_.empty()) {
      left_open_ = fmt::format(
          "the read in line {} lacks {}, and counts as stale; if its replica should have caught "
          "up, call it \"final-read\"",
          read.completed.line, history_.text(missing->element));
    }
  }

  void check_contents_existed() {
    std::vector<const SetRead*> by_size;
    for (const SetRead& read : history_.reads()) {
      check_order_of_adds(read);
      by_size.push_back(&read);
    }
    std::ranges::stable_sort(by_size, {},
                             [](const SetRead* read) { return read->elements.size(); });
    for (std::size_t i = 1; i < by_size.size(); ++i) {
      const SetRead& smaller = *by_size[i - 1];
      const SetRead& larger = *by_size[i];
      if (std::ranges::includes(larger.elements, smaller.elements)) continue;
      const auto explain = [&] {
        return fmt::format(
            "the read {} has {} and the read {} has {}, but each "
            "lacks the other's; a set that only grows cannot have had both contents",
            names_.where(smaller.completed.line), only_in(smaller, larger),
            names_.where(larger.completed.line), only_in(larger, smaller));
      };
      anomalies_.add("incomparable reads", explain,
                     {smaller.completed.line, larger.completed.line});
    }
  }

  // REQUIRES: there is such an element.
  std::string only_in(const SetRead& read, const SetRead& other) const {
    const auto lacks = [&](std::uint32_t element) { return !other.has(element); };
    return history_.text(*std::ranges::find_if(read.elements, lacks));
  }

  // A read with an element must have all that was known before that element's add began.
  void check_order_of_adds(const SetRead& read) {
    if (read.elements.empty()) return;
    const auto added = [&](std::uint32_t each) { return history_.elements()[each].added.position; };
    const std::uint32_t newest = *std::ranges::max_element(read.elements, {}, added);
    const Known* const missing = first_missing(read, added(newest));
    if (missing == nullptr) return;
    const auto explain = [&] {
      return fmt::format(
          "{}, and the add of {} began later, {}; but the read {} "
          "has only the later one",
          explain_known(*missing), history_.text(newest),
          names_.where(history_.elements()[newest].added.line), names_.where(read.completed.line));
    };
    anomalies_.add(
        "skipped element", explain,
        {missing->since.line, history_.elements()[newest].added.line, read.completed.line});
  }

  std::string explain_known(const Known& known) const {
    return fmt::format("{} was {} {}", history_.text(known.element),
                       known.is_by_read ? "read" : "acknowledged", names_.where(known.since.line));
  }

  void report_missing(std::string_view anomaly, const Known& known, std::string_view which_read,
                      const SetRead& read) {
    const auto explain = [&] {
      return fmt::format("{}, but {} ({}) began later and lacks it", explain_known(known),
                         which_read, names_.name(read.completed.line));
    };
    anomalies_.add(anomaly, explain, {known.since.line, read.completed.line},
                   history_.text(known.element));
  }

  // An element that was read once must stay, even if its add was never acknowledged.
  const bool trusts_reads_;
  const bool is_linearizable_;
  const LineNames names_;
  SetHistory history_;
  std::vector<Known> known_;  // Sorted by their moments.
  AnomalyList anomalies_;
  std::string left_open_;
};

}  // namespace

std::unique_ptr<ModelChecker> make_set_checker(const CheckOptions& options) {
  return std::make_unique<SetChecker>(options);
}

}  // namespace keelson::checker
