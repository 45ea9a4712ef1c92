// A set that only grows: nothing acknowledged is lost, and nothing appears from nowhere.
//
// "set" and "set-full" follow Jepsen's checkers of these names, and allow stale reads before the
// last one. Tested by tests/scenarios/checker/models_test.cc.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "scenarios/checker/anomaly_list.h"
#include "scenarios/checker/model_checker.h"
#include "scenarios/checker/value_numbers.h"

namespace keelson::checker {

namespace {

class SetChecker : public ModelChecker {
 public:
  explicit SetChecker(const CheckOptions& options)
      : trusts_reads_(options.model != "set"),
        checks_every_read_(options.model == "linearizable-set") {}

  Result<void> invoke(const Event& event) override {
    if (event.op == "read" || event.op == "final-read") return {};
    if (event.op != "add") return unknown_operation(event, "add, read");
    if (event.value.is_null()) return bad_record("add needs a \"value\" other than null");
    ++elements_[number_of(event.value)].possible_adds;
    return {};
  }

  Result<void> complete(const Event& event) override {
    if (event.op != "add") return event.outcome == Outcome::ok ? read(event) : Result<void>();
    const std::uint32_t number = number_of(event.argument);
    if (event.outcome == Outcome::ok) make_known(number, event);
    if (event.outcome == Outcome::fail) {
      --elements_[number].possible_adds;
      elements_[number].failed_line = event.line;
    }
    return {};
  }

  Conclusion check() override {
    if (last_read_.position == 0) {
      return {.kind = Conclusion::Kind::unknown, .summary = "the set was never read"};
    }
    for (std::uint32_t number = 0; number < elements_.size(); ++number) {
      const Element& element = elements_[number];
      if (element.was_read_early || (element.first_read_line != 0 && element.possible_adds == 0)) {
        report_unexpected(number);
      }
      const bool is_due = element.known_at != 0 && element.known_at < last_read_.position;
      if (is_due && element.latest_read < last_read_.position) {
        anomalies_.add("lost element",
                       [&] { return explain_missing(number, "the last read", last_read_.line); });
      }
    }
    return anomalies_.conclusion();
  }

 private:
  struct Element {
    std::size_t possible_adds = 0;  // Invoked, and not failed.
    std::size_t failed_line = 0;
    // The position from which the element is certainly in the set; 0 if there is none.
    std::size_t known_at = 0;
    std::size_t known_line = 0;
    bool is_known_by_read = false;
    std::size_t first_read_line = 0;
    bool was_read_early = false;  // No add could explain the first read.
    // Among the reads that returned it: the latest invocation, and the latest completion.
    std::size_t latest_read = 0;
    std::size_t returned_at = 0;
  };

  struct LastRead {
    std::size_t position = 0;  // It is the position of the invocation.
    std::size_t line = 0;
  };

  std::uint32_t number_of(const boost::json::value& value) {
    const std::uint32_t number = numbers_.number_of(value);
    elements_.resize(numbers_.size());
    return number;
  }

  void make_known(std::uint32_t number, const Event& event) {
    Element& element = elements_[number];
    if (element.known_at != 0) return;
    element.known_at = event.position;
    element.known_line = event.line;
    element.is_known_by_read = event.op != "add";
    known_.push_back(number);
  }

  Result<void> read(const Event& event) {
    const bool is_empty = event.value.is_null() && event.is_jepsen;
    if (!is_empty && !event.value.is_array()) {
      return bad_record("a read of a set should return a list, not " + short_text_of(event.value));
    }
    if (!is_empty) {
      for (const boost::json::value& value : event.value.get_array()) see(number_of(value), event);
    }
    if (event.invoked_position > last_read_.position) {
      last_read_ = {.position = event.invoked_position, .line = event.line};
    }
    if (checks_every_read_) check_is_fresh(event);
    return {};
  }

  void see(std::uint32_t number, const Event& event) {
    Element& element = elements_[number];
    if (trusts_reads_ && element.returned_at == event.position) {
      anomalies_.add("duplicate element", [&] {
        return fmt::format("the read in line {} returns {} twice", event.line,
                           numbers_.text(number));
      });
    }
    if (element.first_read_line == 0) {
      element.first_read_line = event.line;
      element.was_read_early = element.possible_adds == 0;
    }
    element.returned_at = event.position;
    element.latest_read = std::max(element.latest_read, event.invoked_position);
    if (trusts_reads_ && element.possible_adds > 0) make_known(number, event);
  }

  // Stops at the first missing element, so the work is bounded by the size of the read.
  void check_is_fresh(const Event& event) {
    for (const std::uint32_t number : known_) {
      if (elements_[number].known_at > event.invoked_position) return;
      if (elements_[number].returned_at == event.position) continue;
      anomalies_.add("stale read", [&] { return explain_missing(number, "the read", event.line); });
      return;
    }
  }

  void report_unexpected(std::uint32_t number) {
    const Element& element = elements_[number];
    anomalies_.add("unexpected element", [&] {
      return fmt::format("the read in line {} returns {}, {}", element.first_read_line,
                         numbers_.text(number),
                         element.failed_line == 0
                             ? "which had not been added"
                             : fmt::format("whose add failed in line {}", element.failed_line));
    });
  }

  std::string explain_missing(std::uint32_t number, std::string_view read_name,
                              std::size_t line) const {
    const Element& element = elements_[number];
    return fmt::format("{} was {} in line {}, but {} (line {}) began later and lacks it",
                       numbers_.text(number), element.is_known_by_read ? "read" : "acknowledged",
                       element.known_line, read_name, line);
  }

  // An element that was read once must stay, even if its add was never acknowledged.
  const bool trusts_reads_;
  const bool checks_every_read_;
  ValueNumbers numbers_;
  std::vector<Element> elements_;     // The index is the element's number.
  std::vector<std::uint32_t> known_;  // It is sorted by Element::known_at.
  LastRead last_read_;
  AnomalyList anomalies_;
};

}  // namespace

std::unique_ptr<ModelChecker> make_set_checker(const CheckOptions& options) {
  return std::make_unique<SetChecker>(options);
}

}  // namespace keelson::checker
