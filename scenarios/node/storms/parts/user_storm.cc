// Tested by tests/properties and tests/tools/gtest/test_cluster.py.
#include "scenarios/node/storms/parts/user_storm.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/faults/fault_table.h"
#include "scenarios/node/storms/parts/draft.h"

namespace keelson::scenarios {

namespace {

PartWishes wishes_of(const ClusterOptions& options) {
  constexpr std::string_view kShapes[] = {
      "", "one_voter", "two_voters", "three_voters", "four_voters", "five_voters"};
  if (options.voters >= std::size(kShapes)) misuse("a storm has from 1 to 5 voters");
  PartWishes wishes{.draws_others = options.draws_parts,
                    .needs = kOpenServices | kNewVersions | kTrueDate | kOneEpoch | kKeptWrites};
  if (options.voters > 0) wishes.odds.push_back({kShapes[options.voters]});
  for (const std::string& part : options.with) wishes.odds.push_back({part});
  for (const std::string& part : options.without) wishes.odds.push_back({part, 0});
  return wishes;
}

// Leaves out the faults that the parts of this run forbid, or that its cluster is too small for.
PlanBounds bounds_within(PlanBounds bounds, std::size_t nodes, const FaultProfile& profile) {
  std::vector<FaultKind> kinds;
  for (std::size_t row = 0; row < kFaultKinds; ++row) {
    const auto kind = static_cast<FaultKind>(row);
    const bool is_wanted = bounds.kinds.empty() || std::ranges::count(bounds.kinds, kind) > 0;
    if (is_wanted && profile.on_per_thousand[row] > 0 && nodes >= nodes_needed(kind))
      kinds.push_back(kind);
  }
  std::ranges::stable_sort(kinds, {}, [](FaultKind kind) { return row_of(kind).complexity; });
  if (kinds.empty()) bounds.actions_most = 0;
  bounds.kinds = std::move(kinds);
  bounds.places = profile.written_places;
  return bounds;
}

}  // namespace

struct UserStorm::State {
  State(RunContext& context, const ClusterOptions& options)
      : draft(context, small_storm(), wishes_of(options)) {}

  Storm& running() const {
    if (!draft.made_storm) misuse("the storm has no cluster before run()");
    return *draft.made_storm;
  }

  StormDraft draft;
  std::vector<Script> before;
  std::vector<Script> during;
  std::vector<Script> after;
  std::vector<std::pair<std::string, std::function<bool()>>> invariants;
  bool has_run = false;
  std::optional<sim::TrueTime> faults_began;
};

class UserStorm::Scripts : public Episode {
 public:
  explicit Scripts(State& state) : state_(state), context_(state.draft.context) {}

  void before_faults() override { run_in_turn(state_.before); }
  void play() override {
    state_.faults_began = context_.world.now();
    for (const Script& script : state_.during) start(script);
    if (!state_.invariants.empty()) check_invariants();
  }
  void at_rest() override {
    if (await_scripts()) run_in_turn(state_.after);
  }

 private:
  void start(const Script& script) {
    const std::size_t number = machines_.size() + 1;
    sim::Machine& machine = context_.world.add_machine(fmt::format("user{}", number));
    machines_.push_back(&machine);
    machine.start([this, &script, &machine, number](Env& env) {
      ClusterClient client(env, machine, context_.report, state_.running().cluster().size());
      // Outside the faults, a script should not meet a node that has left or is yet to join.
      const std::vector<std::size_t>& core = state_.running().core();
      client.use_node(state_.running().is_raging() ? number : core.front() + 1);
      script(client);
    });
  }

  void run_in_turn(const std::vector<Script>& scripts) {
    for (const Script& script : scripts) {
      start(script);
      if (!await_scripts()) return;
    }
  }

  bool await_scripts() {
    return context_.demand("script", "in a healthy cluster, a client of the test did not finish",
                           std::chrono::minutes(1), [this] {
                             return std::ranges::none_of(machines_, &sim::Machine::is_running);
                           });
  }

  void check_invariants() {
    for (const auto& [name, holds] : state_.invariants) {
      if (!holds()) context_.fail("invariant", name, fmt::format("'{}' does not hold", name));
    }
    context_.world.at(context_.world.now() + std::chrono::milliseconds(1),
                      [this] { check_invariants(); });
  }

  State& state_;
  RunContext& context_;
  std::vector<sim::Machine*> machines_;
};

UserStorm::UserStorm(RunContext& context, const ClusterOptions& options, MakePlan make_plan)
    : state_(std::make_unique<State>(context, options)) {
  StormDraft& draft = state_->draft;
  draft.options.safety_span = options.faults.span;
  draft.options.liveness_bound = options.liveness_bound;
  draft.options.profile.drift_ppm_most = std::abs(options.faults.drift_ppm_most);
  draft.options.make_plan = [make_plan = std::move(make_plan), bounds = options.faults](
                                std::size_t nodes, const FaultProfile& profile) {
    return make_plan(nodes, bounds_within(bounds, nodes, profile));
  };
  if (options.configure) draft.configure(options.configure);
  // The scripts come first, so that the test's clients meet all other episodes.
  draft.additions.emplace(draft.additions.begin(),
                          [this](Storm& storm) { storm.add(std::make_unique<Scripts>(*state_)); });
}

UserStorm::~UserStorm() {
  if (!state_->has_run)
    state_->draft.context.fail("vacuity", "the test never called run() on its storm");
}

UserStorm::State& UserStorm::state_before_run() {
  if (state_->has_run) misuse("a storm runs once, and takes nothing more after run()");
  return *state_;
}

void UserStorm::before_faults(Script script) {
  state_before_run().before.push_back(std::move(script));
}

void UserStorm::add_client(Script script) {
  state_before_run().during.push_back(std::move(script));
}

void UserStorm::after_faults(Script script) {
  state_before_run().after.push_back(std::move(script));
}

void UserStorm::add_invariant(std::string name, std::function<bool()> holds) {
  state_before_run().invariants.emplace_back(std::move(name), std::move(holds));
}

bool UserStorm::run() {
  state_before_run().has_run = true;
  state_->draft.run();
  return !state_->draft.context.report.failed();
}

Duration UserStorm::elapsed() const {
  const sim::TrueTime now = state_->draft.context.world.now();
  return now - state_->faults_began.value_or(now);
}

bool UserStorm::is_healed() const {
  return state_->running().nemesis().is_over();
}

Cluster& UserStorm::cluster() {
  return state_->running().cluster();
}

const std::vector<Reign>& UserStorm::reigns() const {
  return state_->running().claim().reigns();
}

}  // namespace keelson::scenarios
