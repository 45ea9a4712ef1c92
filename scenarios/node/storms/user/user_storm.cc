// Tested by tests/properties and tests/tools/gtest/test_cluster.py.
#include "scenarios/node/storms/user/user_storm.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <deque>

#include "admin/routes.h"
#include "scenarios/base/controls.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/test_events.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/storms/built_in_script.h"
#include "scenarios/node/storms/storm.h"
#include "scenarios/node/storms/user/chosen_faults.h"
#include "scenarios/node/storms/user/line_checks.h"
#include "scenarios/node/storms/user/storm_recipe.h"
#include "scenarios/node/storms/user/user_client.h"
#include "sim/network/sim_network.h"
#include "sim/stream_table.h"

namespace keelson::scenarios {

namespace {

constexpr std::uint32_t kNeedsOfTest =
    kOpenServices | kNewestVersion | kReadableValues | kTrueDate | kOneEpoch | kKeptWrites;
constexpr std::uint32_t kNeedsOfVerbs =
    kUsualShape | kFixedMembers | kNoPlanner | kFixedShards | kFaultBudget;

// The storm's own values are small, and meet several chunks only if those are tiny. A test's
// ordinary object would then take many thousands of writes and messages.
void allow_ordinary_data(NodeConfig& config) {
  constexpr std::size_t kSmallestChunk = 16 << 10;
  config.s3_chunk_bytes = std::max(config.s3_chunk_bytes, kSmallestChunk);
  config.snapshot_chunk_bytes = std::max(config.snapshot_chunk_bytes, kSmallestChunk);
}

StormRecipe recipe_or_misuse(const ClusterOptions& options) {
  Result<StormRecipe> recipe = StormRecipe::from(options, /*may_get_clients=*/true);
  if (!recipe) misuse(recipe.error().message);
  return *std::move(recipe);
}

// A script may change the members, so no seed draws a part that counts on them. A part that the
// test has named stays, unless spare nodes show that the members will change.
void fit_parts_to_verbs(PartWishes& wishes, bool has_spare_nodes) {
  sim::Choices zeros{sim::ChoicesByStream()};
  const auto named = select_parts(zeros, wishes);
  if (!named) return;  // The draft names the cause.
  for (const StormPart& part : storm_parts()) {
    if (std::ranges::count(*named, &part) == 0) {
      if ((part.needs & (kFixedMembers | kThreeVoters)) != 0) wishes.odds.push_back({part.name, 0});
    } else if (has_spare_nodes && (part.needs & kFixedMembers) != 0) {
      misuse(
          fmt::format("the part '{}' needs fixed members, so it does not fit a script with "
                      "spare nodes",
                      part.name));
    }
  }
}

// A part would blame the cluster for the voters that a script has taken away.
void check_voters_of_parts(ClusterScript& s, const std::vector<const StormPart*>& parts) {
  const auto part =
      std::ranges::find_if(parts, [](auto* one) { return one->needs & kThreeVoters; });
  if (part == parts.end()) return;
  for (const GroupId group : s.groups()) {
    const std::optional<NodeId> leader = s.leader_of(group);
    if (leader && s.serving_node(*leader)->raft().core(group).configuration().voters_count() < 3) {
      misuse(fmt::format("the part '{}' needs three voters, but the script has left {} with fewer",
                         (*part)->name, to_string(group)));
    }
  }
}

// Leaves out the faults that the parts of this run forbid, or that its cluster is too small for.
PlanBounds bounds_within(PlanBounds bounds, std::size_t nodes, const FaultProfile& profile) {
  std::vector<FaultKind> kinds;
  for (std::size_t row = 0; row < kFaultKinds; ++row) {
    const auto kind = static_cast<FaultKind>(row);
    if (profile.on_per_thousand[row] > 0 && allows(bounds, kind, nodes)) kinds.push_back(kind);
  }
  std::ranges::stable_sort(kinds, {}, [](FaultKind kind) { return row_of(kind).complexity; });
  if (kinds.empty()) bounds.actions_most = 0;
  bounds.kinds = std::move(kinds);
  bounds.places = profile.written_places;
  return bounds;
}

// A test's machine meets a fault only if the plan may do the like to a node.
bool may_meet(const StormRecipe& recipe, FaultKind kind) {
  return recipe.options.client_faults != ClientFaults::none && !recipe.options.faults.one_victim &&
         recipe.draws(kind, SIZE_MAX);
}

std::vector<CallFault> call_faults_of(const StormRecipe& recipe, bool has_kills,
                                      bool has_late_requests) {
  std::vector<CallFault> faults;
  if (may_meet(recipe, FaultKind::reset_connections)) faults.assign(2, CallFault::lost_answer);
  if (may_meet(recipe, FaultKind::pause))
    faults.insert(faults.end(), {CallFault::pause_after, CallFault::pause_before});
  if (has_kills) faults.insert(faults.end(), {CallFault::kill_after, CallFault::kill_before});
  if (recipe.options.client_clocks.skew_most > Duration::zero())
    faults.push_back(CallFault::clock_step);
  if (has_late_requests && may_meet(recipe, FaultKind::hold_and_release))
    faults.push_back(CallFault::late_request);
  return faults;
}

// A service must survive the end of its process, so it meets kills unasked.
void choose_faults_of_services(const StormRecipe& recipe, ClientGround& ground) {
  using enum FaultKind;
  ground.faults_of_services = call_faults_of(recipe, may_meet(recipe, kill), true);
  if (may_meet(recipe, crash))
    ground.faults_of_services.append_range(
        std::array{CallFault::crash_after, CallFault::crash_before});
  for (const FaultKind kind : {pause, kill, isolate, crash}) {
    if (may_meet(recipe, kind)) ground.timed_faults.push_back(kind);
  }
}

// A script has its lines in lower case, and parts their words by blanks.
void check_name_of_client(const std::string& name) {
  constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyz0123456789_-";
  if (name.find_first_not_of(kLetters) == std::string::npos && may_name_client(name) && name != "n")
    return;
  misuse(
      fmt::format("'{}' cannot name a client or a service; use small letters, digits, '_' and '-', "
                  "and no name of a node or a role",
                  name));
}

// The verdict of a search must not seem to cover what the search leaves out.
void check_options_of_search(const ClusterOptions& options, Duration pause_most, Report& report) {
  if (!options.script.empty()) misuse(".explore places the faults itself, so it fits no script");
  if (!options.long_pauses && pause_most > std::chrono::seconds(3))
    misuse("without long pauses, .explore needs a pause_most of at most 3 s");
  if (options.client_clocks.drift_ppm_most > 0 ||
      options.client_clocks.skew_most > Duration::zero())
    report.warn("the search of all placements has no wrong clocks");
}

// The high rate finds a test with few calls, and the low one reaches its later calls. A third of
// the runs have next to no long pause. Their rate is not 0, so that a stored pause strikes whatever
// rate its run has.
std::uint32_t draw_rate_of_long_pauses(sim::ChoiceStream& stream) {
  constexpr std::uint32_t kPerMillion[] = {16, 80'000, 500'000};
  return kPerMillion[stream.choose_weighted({7, 5, 8})];
}

}  // namespace

struct UserStorm::State {
  Storm& running() const {
    if (ground.storm == nullptr) misuse("the storm has no cluster before run()");
    return *ground.storm;
  }

  // A lone machine has the name itself, and a later one with that name counts from 2.
  std::vector<std::string> next_names(const std::string& stem, std::size_t count) const {
    check_name_of_client(stem);
    const bool is_free = stem.empty() || context.world.find_machine(stem) == nullptr;
    if (!stem.empty() && count == 1 && is_free) return {stem};
    std::vector<std::string> names;
    for (std::size_t number = is_free ? 1 : 2; names.size() < count; ++number) {
      const std::string name = fmt::format("{}{}", stem.empty() ? "user" : stem, number);
      if (context.world.find_machine(name) == nullptr) names.push_back(name);
    }
    return names;
  }

  void add(std::deque<UserClient>& phase, const std::string& name, const std::string& workload,
           Script script) {
    phase.emplace_back(ground, context.world.add_machine(name), workload, std::move(script),
                       &phase == &services ? UserClient::Role::service : UserClient::Role::client);
  }

  void note_activity() {
    const auto caller = std::ranges::find_if(during, &UserClient::is_calling);
    if (caller != during.end()) caller->note_activity();
  }

  const CallRecorder* running_recorder() const {
    const sim::Machine* const machine = context.world.running();
    const auto& recorders = ground.totals.by_machine;
    if (machine == nullptr || machine->index() >= recorders.size()) return nullptr;
    return Fiber::current() == nullptr ? nullptr : recorders[machine->index()];
  }

  void list_targets() {
    for (std::deque<UserClient>* const phase : {&during, &services}) {
      for (UserClient& client : *phase) {
        ground.under_faults.push_back(&client);
        ground.targets.push_back(&client.target());
      }
    }
    for (const auto& machine : context.world.machines()) {
      const auto has_it = [&](const auto* phase) {
        return std::ranges::contains(*phase, machine->name(), &UserClient::name);
      };
      if (std::ranges::any_of(std::array{&before, &during, &after, &services}, has_it)) continue;
      UserMachine& target = others.emplace_back(ground, *machine);
      ground.targets.push_back(&target);
      context.world.network().host(machine->name()).before_write =
          [&target](sim::Pipe& out, const sim::Machine& to) {
            (void)target.takes_request(out, to, "its bytes");
          };
    }
  }

  void prepare_clients() {
    list_targets();
    ground.totals.awaits_long_polls = !has_rules_of_0_10;
    ground.clocks = recipe.options.client_clocks;
    const bool has_kills = recipe.options.client_faults == ClientFaults::kills;
    ground.faults = call_faults_of(recipe, has_kills, !ground.has_rules_of_0_11);
    choose_faults_of_services(recipe, ground);
    sim::ChoiceStream& rates = context.choices.stream(stream_name(sim::StreamKind::aimed_rate));
    ground.faults_per_million = pick<std::uint32_t>(rates, {10'000, 50'000, 100'000, 200'000});
    const std::string explored = stream_name(sim::StreamKind::explored_pause);
    if (const std::uint64_t ms = given_choice(context.choices, explored, UINT32_MAX)) {
      ground.explored_pause = std::chrono::milliseconds(ms);
      return check_options_of_search(recipe.options, *ground.explored_pause, context.report);
    }
    const bool has_pauses = std::ranges::contains(ground.faults, CallFault::pause_before) &&
                            !ground.under_faults.empty();
    if (has_pauses && recipe.options.long_pauses && !has_rules_of_0_10)
      ground.long_pauses_per_million = draw_rate_of_long_pauses(rates);
    if (has_pauses) ground.windows_per_million = pick<std::uint32_t>(rates, {16, 200'000, 600'000});
    if (has_kills) counts()[concat({kCountOfWantedFault, programs::kAimedKill})] = 0;
  }

  // A route that never passes, or never meets a stale leader, has not been tested.
  void count_own_probes() {
    for (const std::string& path : own_probes) {
      const ProbeWorkload::OwnAnswers answers = running().probes().answers_of(path);
      counts()[concat({kCountOfMark, path, " answered 200"})] += answers.passed;
      counts()[concat({kCountOfMark, path, " answered 503 at a stale leader"})] += answers.stale;
    }
  }

  Evidence::Counts& counts() { return ground.totals.counts; }
  bool has_verbs() const { return !with_verbs.empty() || !under_load.empty(); }

  void make_draft(UserStorm& owner) {
    // Such a script chooses the members, and spends the fault budget.
    if (has_verbs()) recipe.parts.needs |= kNeedsOfTest | kNeedsOfVerbs;
    StormOptions base = small_storm();
    for (const auto& machine : context.world.machines()) base.clients.push_back(machine.get());
    base.draws_refusals = base.clients.empty() && !has_verbs();
    const bool has_own_code = !base.draws_refusals || !invariants.empty();
    base.knows_all_orders = !has_own_code;
    // Without code of its own, a test has the runs of the equal flags.
    if (has_own_code && !ground.has_rules_of_0_11) context.world.network().tell_breaks_at_resume();
    const bool has_own_subject = !base.draws_refusals && !has_rules_of_0_10;
    if (has_own_subject && !recipe.options.draws_parts.is_set()) recipe.parts.draws_others = false;
    if (has_verbs() && !has_rules_of_0_10) fit_parts_to_verbs(recipe.parts, spare_nodes > 0);
    recipe.parts.has_rules_of_0_10 = has_rules_of_0_10;
    const bool has_own_data = !base.clients.empty() && !has_rules_of_0_9;
    if (!base.clients.empty() || !invariants.empty()) recipe.parts.needs |= kNeedsOfTest;
    if (has_own_data) recipe.parts.needs |= kLargeChunks;
    // The script's own machine is cut off with the other clients.
    if (has_verbs() && !has_rules_of_0_10 && context.world.find_machine("script") == nullptr)
      base.clients.push_back(&context.world.add_machine("script"));
    if (recipe.options.client_faults == ClientFaults::none) base.clients.clear();
    draft = std::make_unique<StormDraft>(context, std::move(base), recipe.parts);
    if (has_own_data && !draft->has("small_chunks")) draft->configure(allow_ordinary_data);
    owner.prepare(*draft);
    recipe.apply_to(*draft);
    // A lease rests on running clocks, and a test's own code may stop one at any time.
    if (has_own_code && !draft->has_rules_of_0_10) draft->options.leases = false;
    if (has_verbs() && draft->has_rules_of_0_10) draft->spare_durable_data();
    draft->options.joiners += spare_nodes;
    if (!recipe.options.sends_probes) draft->options.probes = false;
    // The episodes of parts may need the storm's own clients.
    may_go_quiet = has_own_subject && draft->additions.empty();
    if (!has_rules_of_0_9) election_timeout = recipe.election_timeout();
    if (recipe.options.liveness_bound == ClusterOptions().liveness_bound)
      draft->options.liveness_bound = stretched(recipe.options.liveness_bound, election_timeout);
  }

  // Keelson's own clients rest while the run only waits for those of the test. A minute would
  // otherwise cost as much as several seeds.
  void set_quiet(bool is_wanted) {
    if (!may_go_quiet || is_quiet == is_wanted) return;
    is_quiet = is_wanted;
    running().let_clients_rest(is_quiet);
    if (!recipe.options.sends_probes) return;
    is_quiet ? running().probes().stop() : running().probes().start();
  }

  Duration script_bound() const {
    const Duration given = recipe.options.script_bound;
    return given > Duration::zero() ? given : stretched(std::chrono::minutes(1), election_timeout);
  }

  RunContext& context;
  StormRecipe recipe;
  MakePlan make_plan;

  ClientGround ground = {};
  std::deque<UserClient> before = {};
  std::deque<UserClient> during = {};
  std::deque<UserClient> after = {};
  std::deque<UserClient> services = {};
  std::deque<UserMachine> others = {};  // The test has added these by hand.
  std::vector<Route> routes = {};
  std::vector<std::string> own_probes = {};
  std::vector<std::pair<std::string, std::function<bool()>>> invariants = {};
  std::vector<std::function<void(ClusterScript&)>> with_verbs = {};
  std::vector<std::function<void(ClusterScript&)>> under_load = {};
  std::size_t spare_nodes = 0;
  std::size_t workloads = 0;
  bool has_rules_of_0_9 = false;
  bool has_rules_of_0_10 = false;

  // run() sets these.
  bool may_go_quiet = false;
  bool is_quiet = false;
  Duration election_timeout = {};
  FaultProfile fair = {};
  std::unique_ptr<StormDraft> draft = {};
  std::unique_ptr<ChosenFaults> faults = {};
  std::optional<sim::TrueTime> faults_began = {};
};

// It is the first episode, so that the test's clients and the script meet all others.
class UserStorm::Scripts : public Episode {
 public:
  Scripts(UserStorm& owner, State& state) : owner_(owner), state_(state), context_(state.context) {
    if (!state.draft->has_rules_of_0_10) verbs_.strike_through(*state.faults);
    verbs_.tell_calls_to(calls_of_verbs_);
    verbs_.count_marks_in(state.counts());
  }

  void before_faults() override {
    const Address gateway = owner_.open_gateway(state_.running());
    state_.ground.totals.destinations.gateway = gateway;
    if (!gateway.empty())
      state_.ground.servers.push_back(
          &context_.world.machine(gateway.substr(0, gateway.find(':'))));
    std::size_t node = 0;
    for (UserClient& service : state_.services) service.start(++node);
    run_in_turn(state_.before);
    run_with_verbs(state_.with_verbs);
  }
  void play() override {
    state_.faults_began = context_.world.now();
    state_.ground.faults_end = context_.world.now() + state_.recipe.options.faults.span;
    state_.ground.phase = ClientGround::Phase::clients;
    if (!state_.ground.under_faults.empty()) context_.world.trace().note(0, FaultsBeginEvent{});
    state_.faults->start();
    std::size_t node = state_.before.size();
    for (UserClient& client : state_.during) {
      client.meet_faults();
      client.start(++node);
    }
    for (UserClient& service : state_.services) service.meet_faults();
    if (!state_.invariants.empty()) check_invariants();
    state_.faults->set_script_running(true);
    run_with_verbs(state_.under_load);
    state_.faults->set_script_running(false);
    if (state_.has_verbs() && !state_.has_rules_of_0_10 && !context_.report.failed())
      check_voters_of_parts(verbs_, state_.draft->parts);
    // A script may wait for the clients, so none of them pauses for long while it runs.
    state_.ground.awaits_long_pause = state_.ground.long_pauses_per_million > 0;
    state_.ground.awaits_pause_in_lease =
        state_.ground.awaits_long_pause && !state_.ground.has_rules_of_0_11;
  }
  void after_healing() override {
    for (UserMachine* const target : state_.ground.targets) target->end_open_faults();
  }
  void at_rest() override {
    state_.set_quiet(true);
    const bool have_finished = await(state_.during);
    if (have_finished && let_services_go_on()) run_final_scripts();
    for (UserClient& service : state_.services) service.target().stop();
    state_.set_quiet(false);
  }

 private:
  // The search must reach the calls that a service makes long after a client's request.
  bool let_services_go_on() {
    ClientGround& ground = state_.ground;
    ground.phase = ClientGround::Phase::services_alone;
    const bool is_needed = ground.explored_pause && !state_.services.empty();
    const bool holds = !is_needed || context_.run_for(*ground.explored_pause);
    ground.phase = ClientGround::Phase::final_scripts;
    return holds;
  }

  // A final check must not pass only because a service is down, or a request is still held.
  void run_final_scripts() {
    sim::TrueTime last_end = context_.world.now();
    for (const Suspension& each : state_.ground.suspensions)
      last_end = std::max(last_end, each.until + kTimeToLand);
    if (last_end > context_.world.now() && !context_.run_until(last_end)) return;
    for (UserClient& service : state_.services) service.target().end_all_faults();
    owner_.before_final_scripts();
    run_in_turn(state_.after);
  }

  void run_with_verbs(const std::vector<std::function<void(ClusterScript&)>>& scripts) {
    for (const auto& script : scripts) {
      verbs_.unwind_if_failed();
      state_.running().oracles().start();
      state_.running().oracles().follow_members();
      run_script([&] { script(verbs_); });
      if (context_.report.failed() && calls_of_verbs_.is_repeating())
        context_.report.add_to_failure("; " + calls_of_verbs_.say_last_call());
    }
  }

  void run_in_turn(std::deque<UserClient>& clients) {
    for (UserClient& client : clients) {
      // Outside the faults, a script should not meet a node that has left or is yet to join.
      client.start(state_.running().core().front() + 1);
      if (!await(clients)) return;
    }
  }

  bool await(const std::deque<UserClient>& clients) {
    const auto have_ended = [&] { return std::ranges::none_of(clients, &UserClient::is_busy); };
    // One client may wait for another, so all get the time of the slowest.
    const auto limit = [&, begun = context_.world.now()] {
      sim::TrueTime latest = std::max(begun, state_.ground.healing_not_before);
      for (const UserClient& client : clients)
        latest = std::max(latest, std::max(begun, client.time_limit_begins()) + client.waited());
      return latest + state_.script_bound();
    };
    do {
      if (context_.run_until(have_ended, limit())) return true;
    } while (context_.world.now() < limit() && !context_.report.failed());
    context_.report.fail("liveness", "script", say_unfinished(clients), context_.world.now());
    return false;
  }

  std::string say_unfinished(const std::deque<UserClient>& clients) const {
    std::vector<std::string> clauses;
    for (const UserClient& client : clients) {
      if (client.is_busy()) clauses.push_back(client.say_last_call());
    }
    const auto repeats = [](const auto& client) {
      return client.is_busy() && client.is_repeating();
    };
    if (std::ranges::none_of(clients, repeats))
      clauses.emplace_back("if it needs longer, raise script_bound");
    return fmt::format("in a healthy cluster, a client of the test did not finish within {}: {}",
                       say(state_.script_bound()), fmt::join(clauses, "; "));
  }

  void check_invariants() {
    for (const auto& [name, holds] : state_.invariants) {
      if (!holds()) context_.fail("invariant", name, fmt::format("'{}' does not hold", name));
    }
    context_.world.at(context_.world.now() + std::chrono::milliseconds(1),
                      [this] { check_invariants(); });
  }

  UserStorm& owner_;
  State& state_;
  RunContext& context_;
  CallRecorder calls_of_verbs_{context_.world, state_.ground.totals, "script", kScriptsWithVerbs};
  BuiltInScript verbs_{*state_.draft, "script"};
};

// It keeps the storm going until each chosen fault and a long pause have had their whole length.
class UserStorm::Ending : public Episode {
 public:
  explicit Ending(State& state) : state_(state) {}

  Turn turn() const override { return Turn::together; }
  void play() override {
    const sim::World& world = state_.context.world;
    while (!state_.faults->are_over() || world.now() < state_.ground.healing_not_before) {
      state_.set_quiet(state_.ground.explored_pause || state_.faults->are_over());
      if (state_.is_quiet && state_.others.empty()) skip_idle_time();
      if (!state_.context.run_for(std::chrono::milliseconds(10))) return;
    }
    state_.ground.awaits_long_pause = state_.ground.awaits_pause_in_lease = false;
    state_.set_quiet(false);
  }

 private:
  // In stored runs up to 0.11.0, the nodes stand still while all clients do, and wake in time to
  // elect their leaders. A node that starts or stops has deadlines.
  void skip_idle_time() {
    Storm& storm = state_.running();
    const sim::TrueTime wake_at = state_.ground.still_until + -5 * storm.config().election_timeout;
    if (state_.context.world.now() >= wake_at) return;
    for (std::size_t number = 1; number <= storm.cluster().size(); ++number) {
      Node* const node = storm.cluster().node(number);
      if (node == nullptr || node->coordinator().is_draining()) return;
      if (storm.cluster().machine(number).is_paused()) return;
    }
    state_.context.world.trace().remark("the nodes stand still with the clients");
    for (sim::Machine* const machine : storm.cluster().machines()) machine->pause();
    (void)state_.context.run_until(wake_at);
    for (sim::Machine* const machine : storm.cluster().machines()) machine->resume();
  }

  State& state_;
};

UserStorm::UserStorm(RunContext& context, const ClusterOptions& options, MakePlan make_plan)
    : state_(new State{context, recipe_or_misuse(options), std::move(make_plan)}) {}

UserStorm::~UserStorm() {
  if (!state_->draft) state_->context.fail("vacuity", "the test never called run() on its storm");
}

UserStorm::State& UserStorm::state_before_run() {
  if (state_->draft) misuse("a storm runs once, and takes nothing more after run()");
  return *state_;
}

void UserStorm::before_faults(Script script) {
  State& state = state_before_run();
  state.add(state.before, state.next_names("", 1).front(), kFirstScripts, std::move(script));
}

void UserStorm::add_client(Script script) {
  add_client("", std::move(script));
}

void UserStorm::add_client(const std::string& name, Script script) {
  State& state = state_before_run();
  const std::string own = state.next_names(name, 1).front();
  state.add(state.during, own, own, std::move(script));
}

std::vector<std::string> UserStorm::names_of_next_clients(const std::string& name,
                                                          std::size_t count) const {
  if (count == 0) misuse("a workload needs at least one client");
  return state_->next_names(name, count);
}

void UserStorm::add_clients_of_workload(const std::string& name,
                                        std::vector<OwnOperation> operations,
                                        const PerformOperation& perform, std::size_t clients) {
  State& state = state_before_run();
  std::ranges::stable_sort(operations, {}, &OwnOperation::at);
  const auto is_wrong = [&](const OwnOperation& each) {
    return each.client >= clients || each.at < Duration::zero();
  };
  if (std::ranges::any_of(operations, is_wrong))
    misuse(fmt::format("an operation needs a time from 0 on, and a client from 1 to {}", clients));
  ++state.workloads;
  const std::string workload = name.empty() ? fmt::format("workload {}", state.workloads) : name;
  state.counts()[concat({kCountOfActiveRuns, workload})] = 0;
  state.ground.has_workloads = true;
  std::size_t number = 0;
  for (const std::string& own : names_of_next_clients(name, clients)) {
    const auto next = std::make_shared<std::size_t>();  // It outlasts a kill of the client.
    state.add(state.during, own, workload, [=, this](ClusterClient& client) {
      while (*next < operations.size()) {
        const OwnOperation& operation = operations[(*next)++];
        if (operation.client != number) continue;
        begin_operation(workload, operation);
        perform(client, operation.value.get());
      }
    });
    ++number;
  }
}

void UserStorm::after_faults(Script script) {
  State& state = state_before_run();
  state.add(state.after, state.next_names("", 1).front(), kFinalScripts, std::move(script));
}

void UserStorm::add_service(const std::string& name, std::size_t machines, const Service& service) {
  State& state = state_before_run();
  auto& services = state.ground.totals.destinations.services;
  if (name.empty() || machines == 0 || services.contains(name) ||
      state.context.world.find_machine(name) != nullptr)
    misuse(fmt::format("the service '{}' needs a name of its own, and at least one machine", name));
  services[name] = state.next_names(name, machines);
  for (const std::string& own : services[name]) {
    state.add(state.services, own, name,
              [service](ClusterClient& client) { service(client.env(), client); });
    state.ground.servers.push_back(&state.context.world.machine(own));
  }
}

void UserStorm::add_route(const std::string& path, RouteFunction answer) {
  std::vector<Route>& routes = state_before_run().routes;
  routes.push_back({path, std::move(answer)});
  if (const Result<void> checked = check_routes(routes); !checked) misuse(checked.error().message);
}

void UserStorm::add_leader_probe(const std::string& path, RouteFunction answer) {
  add_route(path, std::move(answer));
  if (!state_->recipe.options.sends_probes)
    misuse("add_leader_probe() needs Keelson's probes, so leave sends_probes on");
  state_->own_probes.push_back(path);
}

void UserStorm::add_script(std::function<void(ClusterScript&)> script, std::size_t spare_nodes) {
  state_before_run().with_verbs.push_back(std::move(script));
  state_->spare_nodes += spare_nodes;
}

void UserStorm::add_script_under_load(std::function<void(ClusterScript&)> script,
                                      std::size_t spare_nodes) {
  state_before_run().under_load.push_back(std::move(script));
  state_->spare_nodes += spare_nodes;
}

void UserStorm::add_invariant(std::string name, std::function<bool()> holds) {
  state_before_run().invariants.emplace_back(std::move(name), std::move(holds));
}

void UserStorm::expect_refusal(const std::string& error) {
  if (error.empty())
    misuse("expect_refusal() needs the name of an error, such as \"NoSuchBucket\"");
  state_before_run().counts()[concat({kCountOfExpectedRefusal, error})] = 0;
}

bool UserStorm::run() {
  State& state = state_before_run();
  RunContext& context = state.context;
  state.counts()[kStaleProbes] = 0;  // A pass also says that there were none.
  state.prepare_clients();
  state.make_draft(*this);
  StormDraft& draft = *state.draft;
  draft.options.make_plan = [&state](std::size_t nodes, FaultProfile fair) {
    state.fair = fair;
    if (state.has_verbs()) spare_durable_data(fair);  // The budget is the script's.
    if (!state.make_plan) return state.recipe.draw_plan(state.context.choices, nodes, fair);
    return state.make_plan(nodes, bounds_within(state.recipe.options.faults, nodes, fair));
  };
  draft.additions.emplace(draft.additions.begin(), [this, &state](Storm& storm) {
    state.ground.storm = &storm;
    storm.cluster().set_routes(state.routes);
    for (const std::string& path : state.own_probes) storm.probes().add_leader_probe(path);
    state.faults = std::make_unique<ChosenFaults>(storm, state.recipe, state.fair, state.ground);
    storm.add(std::make_unique<Scripts>(*this, state));
  });
  draft.additions.emplace_back(
      [&state](Storm& storm) { storm.add(std::make_unique<Ending>(state)); });
  draft.run();
  if (!context.report.failed()) {
    // No fault of the nodes strikes in a search of all placements, whatever the options name.
    if (!is_explored()) state.faults->count_evidence();
    state.count_own_probes();
  }
  after_run();
  return !context.report.failed();
}

Duration UserStorm::elapsed() const {
  const sim::TrueTime now = state_->context.world.now();
  return now - state_->faults_began.value_or(now);
}

bool UserStorm::is_healed() const {
  return state_->running().nemesis().is_over();
}

Cluster& UserStorm::cluster() {
  state_->note_activity();
  return state_->running().cluster();
}

const std::vector<Reign>& UserStorm::reigns() const {
  return state_->running().claim().reigns();
}

std::size_t UserStorm::leader() const {
  const std::optional<std::size_t> position = state_->running().latest_leader();
  return position ? *position + 1 : 0;
}

bool UserStorm::strike(const std::string& fault) {
  if (!state_->faults_began || std::ranges::any_of(state_->after, &UserClient::is_busy))
    misuse(
        "strike() works only during the faults: call it from add_client(), add_workload() or "
        "add_script_under_load()");
  state_->note_activity();
  return state_->faults->strike(fault);
}

std::optional<std::size_t> UserStorm::await_new_leader(ClusterClient& client, std::size_t former,
                                                       Duration within) const {
  constexpr Duration kStep = std::chrono::milliseconds(1);
  for (; leader() == former || leader() == 0; within -= kStep) {
    if (within <= Duration::zero()) return std::nullopt;
    client.sleep_for(kStep);
  }
  return leader();
}

std::optional<std::size_t> UserStorm::await_new_leader(ClusterClient& client,
                                                       std::size_t former) const {
  return await_new_leader(client, former,
                          stretched(std::chrono::seconds(5), state_->election_timeout));
}

void UserStorm::keep_rules_of_0_9() {
  state_before_run().has_rules_of_0_9 = true;
  keep_rules_of_0_10();
}

void UserStorm::keep_rules_of_0_10() {
  state_before_run().has_rules_of_0_10 = true;
  keep_rules_of_0_11();
}

void UserStorm::keep_rules_of_0_11() {
  state_before_run().ground.has_rules_of_0_11 = true;
}

std::size_t UserStorm::operations_most() const {
  return state_->recipe.options.operations_most;
}

Duration UserStorm::length() const {
  return state_->recipe.options.faults.span;
}

void UserStorm::begin_operation(const std::string& workload, const OwnOperation& operation) {
  UserClient& caller = *std::ranges::find_if(state_->during, &UserClient::is_calling);
  caller.await_operation(state_->faults_began.value_or(sim::TrueTime()), operation.at);
  if (!state_->has_rules_of_0_10) caller.renew_time_limit();
  sim::Trace& trace = state_->context.world.trace();
  const std::string text =
      trace.is_told(sim::Kind::note) ? operation.show(operation.value.get()) : "";
  trace.note(0, OwnOperationEvent{caller.name(), workload, operation.client + 1, text});
}

Evidence::Counts& UserStorm::counts() {
  return state_->counts();
}

void UserStorm::draw_only_if_named(std::string_view part) {
  std::vector<Odds>& odds = state_before_run().recipe.parts.odds;
  if (!std::ranges::contains(odds, part, &Odds::part)) odds.push_back({part, 0});
}

ClusterClient* UserStorm::calling_client() const {
  const CallRecorder* const recorder = state_->running_recorder();
  return recorder == nullptr ? nullptr : recorder->client_outside_call();
}

bool UserStorm::is_client_running() const {
  return state_->running_recorder() != nullptr;
}

bool UserStorm::is_explored() const {
  return state_->ground.explored_pause.has_value();
}

std::shared_ptr<std::vector<OwnCallSite>> UserStorm::call_sites() const {
  return state_->ground.sites;
}

Result<Scenario> storm_with(const ClusterOptions& options) {
  if (const auto recipe = StormRecipe::from(options); !recipe) return recipe.error();
  return Scenario{.name = "storm",
                  .promise = "The node keeps every promise that the chosen parts do not weaken.",
                  .must_reach = {},
                  .run = [options](RunContext& context) { UserStorm(context, options).run(); }};
}

}  // namespace keelson::scenarios
