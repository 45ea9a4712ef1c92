// Tested by tests/tools/test_chosen_storm.py and tests/scenarios/verbs_test.cc.
#include "scenarios/node/storms/user/chosen_faults.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/text.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/faults/fault_table.h"
#include "scenarios/base/faults/script_runner.h"
#include "scenarios/base/test_events.h"
#include "scenarios/node/storms/user/line_checks.h"
#include "scenarios/node/storms/user/user_client.h"

namespace keelson::scenarios {

namespace {

// Returns "crash n1 n2".
std::string fault_and_machines(const programs::ScriptStep& step) {
  return fmt::format("{}{}{}", step.fault, step.machines.empty() ? "" : " ",
                     fmt::join(step.machines, " "));
}

// The tests of earlier releases may give a verb arguments that its fault has no use for. Such a
// verb strikes as it did there, and gets a warning where a line is refused.
programs::ScriptStep without_surplus(programs::ScriptStep step, std::size_t nodes, Report& report) {
  const FaultRow& row = fault_named(step.fault);
  if (row.name == name_of(FaultKind::partition) && nodes > 1 && step.machines.size() == nodes) {
    step.machines.resize(1);
    report.warn("'partition' takes one side and got all nodes, so it cuts off only the first");
  }
  if (row.machines == FaultRow::Machines::two && step.machines.size() > 2) {
    step.machines.resize(2);
    report.warn(fmt::format("'{}' takes two machines, so it spares the others", row.name));
  }
  if (row.machines == FaultRow::Machines::none && !std::exchange(step.machines, {}).empty())
    report.warn(fmt::format("'{}' strikes all nodes, so its targets have no effect", row.name));
  if (!row.has(FaultRow::delays | FaultRow::jumps) && std::exchange(step.amount, std::nullopt))
    report.warn(fmt::format("'{}' takes no amount, so its amount has no effect", row.name));
  return step;
}

const StormRecipe& empty_recipe() {
  static const StormRecipe recipe;
  return recipe;
}

const ClientGround& no_clients() {
  static const ClientGround ground;
  return ground;
}

const FaultProfile& all_faults() {
  static const FaultProfile profile;
  return profile;
}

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
  Runner(ChosenFaults& owner, RunContext& context, const std::vector<programs::ScriptStep>& steps)
      : ScriptRunner(context, steps, owner.storm_.nemesis(), owner.fair_,
                     owner.storm_.cluster().size()),
        owner_(owner) {}

  bool has_skipped() const { return has_skipped_; }
  bool has_aimed() const { return has_aimed_; }

 protected:
  // The storm lasts until the fault has had its whole length.
  virtual void begin(const FaultAction& action) {
    if (!row_of(action.kind).has(FaultRow::instant))
      owner_.end_ = std::max(owner_.end_, owner_.world_.now() + action.duration);
    if (action.kind == FaultKind::freeze_clock)
      owner_.thaws_at_ = std::max(owner_.thaws_at_, owner_.world_.now() + action.duration);
    nemesis().strike(action);
  }
  virtual void begin_at(UserMachine& client, const FaultAction& action) { client.strike(action); }
  Nemesis& nemesis() const { return owner_.storm_.nemesis(); }

 private:
  Nodes nodes_named(const std::string& word) const override { return owner_.nodes_named(word); }

  bool awaits_call() const override { return aim_of(step())->has_value(); }

  // The line counts as struck only when its call comes.
  void play_aimed() override {
    const Nodes named = nodes_meant_by(step().machines.front());
    const UserMachine* const target = owner_.client_among(named);
    const auto client = std::ranges::find(owner_.clients_.under_faults, target,
                                          [](UserClient* each) { return &each->target(); });
    if (client == owner_.clients_.under_faults.end())
      misuse(fmt::format("'{}' waits for a call, which only a client or a service makes",
                         step().fault));
    CallAim aim = aim_of(step())->value();
    aim.fault.on_strike = [&count = owner_.struck_[step().fault]] { ++count; };
    (*client)->add_aim(std::move(aim));
    has_aimed_ = true;
    advance(named.front());
  }

  void strike(const FaultAction& action) override {
    std::uint64_t& count = owner_.struck_[step().fault];
    UserMachine* const client = owner_.client_among(action.targets);
    if (client != nullptr && !client->is_busy()) return skip(client->name() + " had finished");
    if (client == nullptr && !is_survivable(action))
      return skip("the cluster of that run need not survive it");
    const auto is_vacant = [this](const std::string& word) { return nodes_meant_by(word).empty(); };
    // A line that names several machines counts once.
    const bool is_new = std::exchange(counted_, &step()) != &step();
    if (is_new && std::ranges::none_of(step().machines, is_vacant)) ++count;
    if (client == nullptr) return begin(action);
    FaultAction named = action;  // A hold has drawn a node, unless the line names one.
    named.targets.resize(std::min(named.targets.size(), step().machines.size()));
    begin_at(*client, named);
  }

  void skip(const std::string& reason) {
    has_skipped_ = true;
    warn("was skipped, because " + reason);
  }

  bool is_survivable(const FaultAction& action) const {
    return owner_.is_fair(action.kind) && nemesis().may_begin(action) &&
           (!row_of(action.kind).has(FaultRow::damages) ||
            nemesis().budget().may_harm(action.targets[0]));
  }

  ChosenFaults& owner_;
  const programs::ScriptStep* counted_ = nullptr;
  bool has_skipped_ = false;
  bool has_aimed_ = false;
};

class ChosenFaults::VerbRunner : public Runner {
 public:
  VerbRunner(ChosenFaults& owner, RunContext& context,
             const std::vector<programs::ScriptStep>& steps, std::optional<std::string> until)
      : Runner(owner, context, steps), until_(std::move(until)) {}

  std::function<void()> take_end() {
    return [ends = std::move(ends_)] {
      for (const auto& end : ends) end();
    };
  }

 private:
  std::string name_of_step() const override { return "'" + fault_and_machines(step()) + "'"; }

  // A verb says "until the healing" by a very long duration. But no healing thaws a clock.
  void begin(const FaultAction& action) override {
    constexpr Duration kLongestAwaited = std::chrono::minutes(1);
    if (until_) return ends_.push_back(nemesis().strike_until(action, *until_));
    if (action.duration > kLongestAwaited && action.kind != FaultKind::freeze_clock)
      return nemesis().strike(action);
    Runner::begin(action);
  }
  void begin_at(UserMachine& client, const FaultAction& action) override {
    until_ ? ends_.push_back(client.strike_until(action, *until_)) : client.strike(action);
  }

  const std::optional<std::string> until_;
  std::vector<std::function<void()>> ends_;
};

ChosenFaults::ChosenFaults(Storm& storm, const StormRecipe& recipe, const FaultProfile& fair,
                           const ClientGround& clients)
    : storm_(storm),
      recipe_(recipe),
      fair_(fair),
      clients_(clients),
      may_drop_verbs_(clients.has_rules_of_0_11) {
  for (std::size_t line = 0; line < recipe.script.size(); ++line) {
    const Steps earlier = Steps(recipe.script).first(line);
    if (const auto fits = check_clients(recipe.script[line], earlier, names_of_clients()); !fits) {
      misuse(fmt::format("the script has '{}': {}", recipe.options.script[line],
                         fits.error().message));
    }
  }
}

ChosenFaults::ChosenFaults(Storm& storm)
    : ChosenFaults(storm, empty_recipe(), all_faults(), no_clients()) {
  may_drop_verbs_ = true;
}

ChosenFaults::~ChosenFaults() = default;

void ChosenFaults::start() {
  last_strike_ = world_.now() + recipe_.options.faults.span;
  watch_roles();
  script_ = std::make_unique<Runner>(*this, storm_.context(), recipe_.script);
  script_->start();
}

bool ChosenFaults::strike(const std::string& fault) {
  const auto step = step_for_cluster("at 0s: " + fault, {}, storm_.cluster(), names_of_clients());
  if (!step) misuse(fmt::format("strike() got '{}': {}", fault, step.error().message));
  const std::uint64_t before = struck_[step->fault];
  // A client that strikes in a loop must not prolong the storm for ever.
  const bool is_in_time = is_script_running_ || world_.now() <= last_strike_ + clients_.put_off_by;
  if (!storm_.is_raging() || !is_in_time) return false;
  const std::vector steps{*step};
  Runner runner(*this, storm_.context(), steps);
  runner.play();
  return runner.has_aimed() || struck_[step->fault] > before;
}

std::function<void()> ChosenFaults::strike_verb(const programs::ScriptStep& step,
                                                const std::optional<std::string>& until) {
  const programs::ScriptStep line =
      without_surplus(step, storm_.cluster().size(), storm_.context().report);
  if (const auto checked = check_verb(line, until.has_value()); !checked) {
    misuse(fmt::format("the script strikes '{}': {}", fault_and_machines(line),
                       checked.error().message));
  }
  struck_.try_emplace(line.fault);
  if (!until && (storm_.nemesis().is_over() || storm_.nemesis().is_held())) {
    if (may_drop_verbs_) return [] {};
    misuse(fmt::format(
        "the script strikes '{}' {}, so that fault would be dropped", fault_and_machines(line),
        storm_.nemesis().is_over() ? "after the healing" : "while the storm is calm"));
  }
  // A verb draws nothing. Whatever it leaves open gets the simplest value.
  sim::Choices zeros{sim::ChoicesByStream()};
  RunContext context{world_, zeros, storm_.context().report};
  const std::vector steps{line};
  VerbRunner runner(*this, context, steps, until);
  runner.play_now();
  if (!may_drop_verbs_)
    have_verbs_struck_[line.fault][fault_and_machines(line)] |= !runner.has_skipped();
  return runner.take_end();
}

void ChosenFaults::calm_down() {
  if (may_drop_verbs_) return (void)storm_.calm_down();
  end_ = world_.now();
  for (UserMachine* const target : clients_.targets) target->end_all_faults();
  if (storm_.calm_down()) storm_.nemesis().resume({});
}

bool ChosenFaults::is_fair(FaultKind kind) const {
  return fair_.on_per_thousand[static_cast<std::size_t>(kind)] > 0;
}

Result<void> ChosenFaults::check_verb(programs::ScriptStep step, bool has_no_length) const {
  using enum FaultKind;
  const FaultKind kind = programs::nemesis_kind(step.fault).value_or(FaultKind());
  // Unlike a line, a verb always has a duration. It may be zero.
  if (std::exchange(step.length, std::nullopt) < Duration::zero())
    return bad_options("its duration must not be negative");
  if (has_no_length && (kind == swizzle || kind == crash_loop || kind == freeze_clock))
    return bad_options("it needs a duration, so use strike() and not strike_until()");
  TRY(check_form(step, {}));
  const std::optional<programs::ScriptStep> for_nodes = without_clients(step, {});
  TRY(check_clients(step, {}, names_of_clients()));
  if (for_nodes != step && !script_)
    return bad_options("the clients begin with the faults, so use add_script_under_load()");
  if (!for_nodes) return {};
  if (kind == freeze_clock && !is_fair(kind) && storm_.config().lease > Duration::zero())
    return bad_options("the test has asked for read leases, which need not survive that");
  return check_machines(*for_nodes, {}, storm_.cluster());
}

bool ChosenFaults::are_over() const {
  // A line cannot strike in a calm that an episode has left behind.
  return (script_->is_done() || !storm_.is_raging()) &&
         world_.now() >= std::max({end_, thaws_at_, last_strike_});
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
    const bool has_struck = (has_begun && row.had_effect(ledger)) || has_lost_answer;
    // One verb that strikes must not hide another that every seed skips.
    const auto verbs = have_verbs_struck_.find(row.name);
    const bool has_verbs = verbs != have_verbs_struck_.end();
    const bool has_skipped_verb =
        has_verbs &&
        std::ranges::any_of(verbs->second, [](const auto& each) { return !each.second; });
    storm_.context().report.count(
        count_of_fault(lines > 0 || has_verbs ? kCountOfScriptedFault : kCountOfWantedFault,
                       row.name),
        has_struck && !has_skipped_verb ? 1 : 0);
  }
}

void ChosenFaults::watch_roles() {
  if (storm_.nemesis().is_over()) return;
  if (storm_.nemesis().is_held() && world_.now() < end_)
    storm_.context().report.warn(
        "a part has paused the fault phase, and ended a chosen fault early");
  if (const auto present = storm_.latest_leader(); present && present != leader_) {
    former_leader_ = std::exchange(leader_, present);
    // The usual probes are too rare to meet a leader that a line has just deposed.
    if (former_leader_ && !struck_.empty()) storm_.probes().send_burst(*former_leader_ + 1);
  }
  for (std::size_t node = 0; node < storm_.cluster().size(); ++node) {
    const std::uint64_t starts = storm_.cluster().machine(node + 1).incarnation();
    if (std::exchange(starts_[node], starts) != starts) last_started_ = node;
  }
  // Roles seldom change while the storm only waits for the long pause of a client.
  const bool is_idle =
      clients_.put_off_by > Duration::zero() && !clients_.has_rules_of_0_11 && are_over();
  world_.at(world_.now() + std::chrono::milliseconds(is_idle ? 100 : 5), [this] { watch_roles(); });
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
  for (std::size_t client = 0; client < clients_.targets.size(); ++client) {
    if (word == to_lower(clients_.targets[client]->name()))
      nodes.push_back(storm_.cluster().size() + client);
  }
  return nodes;
}

UserMachine* ChosenFaults::client_among(const std::vector<std::size_t>& targets) const {
  const std::size_t nodes = storm_.cluster().size();
  return targets.empty() || targets[0] < nodes ? nullptr : clients_.targets[targets[0] - nodes];
}

std::vector<std::string> ChosenFaults::names_of_clients() const {
  std::vector<std::string> names(clients_.targets.size());
  std::ranges::transform(clients_.targets, names.begin(),
                         [](const auto* each) { return to_lower(each->name()); });
  return names;
}

}  // namespace keelson::scenarios
