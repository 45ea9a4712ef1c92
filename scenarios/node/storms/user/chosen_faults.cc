// Tested by tests/tools/test_chosen_storm.py and tests/tools/gtest/test_cluster.py.
#include "scenarios/node/storms/user/chosen_faults.h"

#include <fmt/format.h>

#include "scenarios/faults/fault_names.h"
#include "scenarios/faults/fault_table.h"
#include "scenarios/faults/script_runner.h"
#include "scenarios/stage/test_events.h"

namespace keelson::scenarios {

namespace {

// A report keeps only a view of a count's name.
std::string_view count_of_fault(std::string_view prefix, std::string_view fault) {
  static const std::set<std::string> names = [] {
    std::set<std::string> all;
    for (const FaultRow& row : fault_table())
      all.insert(
          {concat({kCountOfWantedFault, row.name}), concat({kCountOfScriptedFault, row.name})});
    return all;
  }();
  return *names.find(concat({prefix, fault}));
}

}  // namespace

class ChosenFaults::Runner : public programs::ScriptRunner {
 public:
  Runner(ChosenFaults& owner, const std::vector<programs::ScriptStep>& steps)
      : ScriptRunner(owner.storm_.context(), steps, owner.storm_.nemesis(), owner.fair_,
                     owner.storm_.cluster().size()),
        owner_(owner) {}

 private:
  Nodes nodes_named(const std::string& word) const override { return owner_.nodes_named(word); }

  void strike(const FaultAction& action) override {
    std::uint64_t& count = owner_.struck_[step().fault];
    Nemesis& nemesis = owner_.storm_.nemesis();
    if (owner_.fair_.on_per_thousand[static_cast<std::size_t>(action.kind)] == 0 ||
        !nemesis.may_begin(action) ||
        (row_of(action.kind).has(FaultRow::damages) &&
         !nemesis.budget().may_harm(action.targets[0])))
      return warn("was skipped, because the cluster of that run need not survive it");
    const auto is_vacant = [this](const std::string& word) { return nodes_meant_by(word).empty(); };
    if (std::ranges::none_of(step().machines, is_vacant)) ++count;
    if (!row_of(action.kind).has(FaultRow::instant))
      owner_.end_ = std::max(owner_.end_, owner_.world_.now() + action.duration);
    nemesis.strike(action);
  }

  ChosenFaults& owner_;
};

ChosenFaults::ChosenFaults(Storm& storm, const StormRecipe& recipe, const FaultProfile& fair)
    : storm_(storm), recipe_(recipe), fair_(fair) {}

ChosenFaults::~ChosenFaults() = default;

void ChosenFaults::start() {
  last_strike_ = world_.now() + recipe_.options.faults.span;
  watch_roles();
  script_ = std::make_unique<Runner>(*this, recipe_.script);
  script_->start();
}

bool ChosenFaults::strike(const std::string& fault) {
  const auto step = step_for_cluster("at 0s: " + fault, {}, storm_.cluster());
  if (!step) misuse(fmt::format("strike() got '{}': {}", fault, step.error().message));
  const std::uint64_t before = struck_[step->fault];
  // A client that strikes in a loop must not prolong the storm for ever.
  if (storm_.is_raging() && world_.now() <= last_strike_) Runner(*this, {*step}).play();
  return struck_[step->fault] > before;
}

bool ChosenFaults::are_over() const {
  // A line cannot strike in a calm that an episode has left behind.
  return (script_->is_done() || !storm_.is_raging()) &&
         world_.now() >= std::max(end_, last_strike_);
}

void ChosenFaults::count_evidence() const {
  sim::FaultLedger& ledger = world_.ledger();
  if (script_) script_->finish();
  for (const FaultRow& row : fault_table()) {
    const auto lines = std::ranges::count(recipe_.script, row.name, &programs::ScriptStep::fault);
    const auto struck = struck_.find(row.name);
    const bool is_wanted = recipe_.wanted_faults.contains(row.name);
    if (!is_wanted && lines == 0 && struck == struck_.end()) continue;
    const bool has_begun = is_wanted ? row.share != nullptr || ledger.plans().begun[row.name] > 0
                                     : struck != struck_.end() && struck->second > 0 &&
                                           std::cmp_greater_equal(struck->second, lines);
    const bool has_lost_answer = row.name == name_of(FaultKind::reset_connections) &&
                                 ledger.plans().begun.contains(programs::kAimedReset);
    storm_.context().report.count(
        count_of_fault(lines > 0 ? kCountOfScriptedFault : kCountOfWantedFault, row.name),
        (has_begun && row.had_effect(ledger)) || has_lost_answer ? 1 : 0);
  }
}

void ChosenFaults::watch_roles() {
  if (storm_.nemesis().is_over()) return;
  if (storm_.nemesis().is_held() && world_.now() < end_)
    storm_.context().report.warn("a part has calmed the storm, and ended a chosen fault early");
  if (const auto present = storm_.latest_leader(); present && present != leader_) {
    former_leader_ = std::exchange(leader_, present);
    // The usual probes are too rare to meet a leader that a line has just deposed.
    if (former_leader_ && !struck_.empty()) storm_.probes().send_burst(*former_leader_ + 1);
  }
  for (std::size_t node = 0; node < storm_.cluster().size(); ++node) {
    const std::uint64_t starts = storm_.cluster().machine(node + 1).incarnation();
    if (std::exchange(starts_[node], starts) != starts) last_started_ = node;
  }
  world_.at(world_.now() + std::chrono::milliseconds(5), [this] { watch_roles(); });
}

std::vector<std::size_t> ChosenFaults::nodes_named(const std::string& word) const {
  const std::optional<std::size_t> leader = storm_.latest_leader();
  std::vector<std::size_t> nodes;
  for (std::size_t node = 0; node < storm_.cluster().size(); ++node) {
    const bool follows = node != leader && node < storm_.config().peers.size();
    if (word == storm_.cluster().machine(node + 1).name() ||
        (word == programs::kLeader && node == leader) || (word == programs::kFollower && follows) ||
        (word == programs::kFormerLeader &&
         node == (leader == leader_ ? former_leader_ : leader_)) ||
        (word == programs::kLastStarted && node == last_started_))
      nodes.push_back(node);
  }
  return nodes;
}

}  // namespace keelson::scenarios
