// ModelHistory: the operations of a test's clients, checked against the test's own sequential
// model.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "scenarios/base/checker/linearizability/linearizability.h"
#include "scenarios/base/scenario.h"

namespace keelson::scenarios {

// It has all that does not depend on the test's types.
class AnyModelHistory : private checker::Model {
 public:
  explicit AnyModelHistory(sim::World& world) : world_(world) {}

  // Fails the run if no order explains the answers. Returns true if the checker has found one.
  bool check(RunContext& context);

 protected:
  using State = checker::Model::State;

  // Returns the operation's position. Its outcome is unknown until end_operation().
  std::size_t begin_operation();
  void end_operation(std::size_t position);

  // Returns the next state, or nothing if the model gives another answer than the operation got.
  virtual std::optional<State> apply(State state, std::size_t position) = 0;
  virtual std::string say_operation(std::size_t position) const = 0;

 private:
  struct Entry {
    std::string client;
    sim::TrueTime begun;
    bool has_answer = false;
  };

  State initial() const override { return 0; }
  std::optional<State> step(State state, std::size_t op) override;
  Traits traits(std::size_t op) const override { return {.twins = op}; }
  bool may_leave(State /*state*/, std::size_t /*events*/) const override { return true; }
  std::string describe_operation(std::size_t op) const override;

  sim::World& world_;
  std::vector<Entry> entries_;
  std::vector<checker::HistoryEvent> events_;
};

// An OwnModel can be copied and ordered, and has one function `Answer apply(const Operation&)`.
// `Shown::text(value)` describes a value for the report.
template <typename OwnModel, typename Shown>
class ModelHistory : public AnyModelHistory {
  template <typename Result, typename Owner, typename Argument>
  static std::pair<std::decay_t<Argument>, Result> types_of(Result (Owner::*)(Argument));
  using Types = decltype(types_of(&OwnModel::apply));

 public:
  using Operation = typename Types::first_type;
  using Answer = typename Types::second_type;

  ModelHistory(sim::World& world, OwnModel initial) : AnyModelHistory(world) {
    number_of(std::move(initial));
  }

  // Calls `perform`, and returns its result. That is the answer, or nothing if the operation may or
  // may not have taken effect. A refusal is an answer too, or the model could not check it.
  template <typename Perform>
  std::optional<Answer> record(const Operation& operation, Perform perform) {
    const std::size_t position = begin_operation();
    operations_.push_back({operation});
    std::optional<Answer> answer = perform();
    operations_[position].answer = answer;
    if (answer) end_operation(position);
    return answer;
  }

 private:
  struct Recorded {
    Operation operation;
    std::optional<Answer> answer = {};
  };

  State number_of(OwnModel model) {
    const auto [entry, is_new] = numbers_.try_emplace(std::move(model), states_.size());
    if (is_new) states_.push_back(&entry->first);
    return entry->second;
  }

  std::optional<State> apply(State state, std::size_t position) override {
    const Recorded& recorded = operations_[position];
    OwnModel model = *states_[state];
    const Answer answer = model.apply(recorded.operation);
    if (recorded.answer && !(*recorded.answer == answer)) return std::nullopt;
    return number_of(std::move(model));
  }

  std::string say_operation(std::size_t position) const override {
    const Recorded& recorded = operations_[position];
    return Shown::text(recorded.operation) +
           (recorded.answer ? " -> " + Shown::text(*recorded.answer) : "");
  }

  std::string describe_state(State state) const override { return Shown::text(*states_[state]); }

  std::vector<Recorded> operations_;
  std::map<OwnModel, State> numbers_;
  std::vector<const OwnModel*> states_;
};

}  // namespace keelson::scenarios
