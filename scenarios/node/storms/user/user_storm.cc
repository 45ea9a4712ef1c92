// Tested by tests/properties and tests/tools/gtest/test_cluster.py.
#include "scenarios/node/storms/user/user_storm.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>

#include "scenarios/base/faults/fault_event.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/test_events.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/storms/script.h"
#include "scenarios/node/storms/storm.h"
#include "scenarios/node/storms/user/storm_recipe.h"
#include "sim/stream_table.h"

namespace keelson::scenarios {

namespace {

std::string as_short_line(std::string_view bytes) {
  constexpr std::size_t kLongest = 300;
  std::string text = printable_text(bytes.substr(0, kLongest));
  std::ranges::replace(text, '\n', ' ');
  return bytes.size() > kLongest ? text + "..." : text;
}

}  // namespace

// The simplest comes first.
enum class CallFault : std::uint8_t {
  lost_answer,
  pause_after,
  pause_before,
  kill_after,
  kill_before
};

// All clients of a run share this.
struct ClientGround {
  Storm* storm = nullptr;
  std::vector<CallFault> faults = {};
  std::uint32_t faults_per_million = 0;  // This share of the calls gets one.
  Evidence::Counts counts = {};          // scenarios/base/test_events.h has their names.
  std::shared_ptr<std::vector<OwnCallSite>> sites = std::make_shared<std::vector<OwnCallSite>>();
};

// UserClient: the machine of one script of a test. It records the script's calls, and strikes it at
// them, because that is where the bugs of an application are.
class UserClient : private CallWatcher {
 public:
  using Script = std::function<void(ClusterClient& client)>;

  // Sleeps extend the time limit of a script by at most this. SQS can delay a message for 15
  // minutes.
  static constexpr Duration kLongestSleep = std::chrono::minutes(20);

  // The calls count for `workload`.
  UserClient(ClientGround& ground, sim::Machine& machine, std::string workload, Script script)
      : ground_(ground),
        machine_(machine),
        workload_(std::move(workload)),
        script_(std::move(script)) {}

  // The first call goes to this node.
  void start(std::size_t node) {
    machine_.start([this, node](Env& env) {
      Storm& storm = *ground_.storm;
      ClusterClient client(env, machine_, storm.context().report, storm.cluster().size(), this);
      client.use_node(node);
      // A killed client forgets what the script has captured by value.
      const Script fresh = script_;  // NOLINT(performance-unnecessary-copy-initialization)
      fresh(client);
    });
  }

  bool is_busy() const { return machine_.is_running() || is_killed_; }
  bool is_calling() const { return machine_.world().running() == &machine_; }
  // Notes that its workload has done something to the cluster.
  void note_activity() {
    const auto count = ground_.counts.find(concat({kCountOfActiveRuns, workload_}));
    if (count != ground_.counts.end()) count->second = 1;
  }

  // The faults of the next calls belong to the operation of this time. So they stay with it when
  // shrinking removes others.
  void begin_operation(Duration at) { operation_at_ = at; }
  // Returns how long it has slept on purpose. Short pauses, as between polls, do not count.
  Duration slept() const { return slept_; }

 private:
  bool is_due(CallFault fault) const { return fault_ == fault && ground_.storm->is_raging(); }

  void before_call(std::string_view operation, const std::string& arguments) override {
    operation_ = as_short_line(operation);
    call_ = operation_ + " " + as_short_line(arguments);
    note_activity();
    draw_fault();
    if (is_due(CallFault::pause_before)) pause("before");
    if (is_due(CallFault::kill_before)) kill("before");
    world_.trace().note(0, OwnCallEvent{machine_.name(), call_});
  }

  // The draws are in the order that the table of streams expects of an aimed fault.
  void draw_fault() {
    using std::chrono::milliseconds;
    fault_.reset();
    site_.reset();
    if (ground_.faults.empty() || !ground_.storm->is_raging()) return;
    const std::string name =
        stream_name(sim::StreamKind::aimed_fault,
                    fmt::format("{}/{}", machine_.name(), operation_at_ / milliseconds(1)));
    sim::ChoiceStream& stream = world_.choices().stream(name);
    stream.begin_item();
    site_ = ground_.sites->size();
    ground_.sites->push_back(
        {name, ++items_[name], world_.now().ns, operation_, machine_.name() + ": " + call_});
    if (!stream.chance(ground_.faults_per_million)) return;
    fault_ = ground_.faults[stream.choose(ground_.faults.size())];
    const std::uint64_t step_ms = pick<std::uint64_t>(stream, {1, 3, 10, 30});
    fault_length_ = milliseconds(step_ms * (1 + stream.choose(100)));
  }

  void on_answer(const std::string& said) override {
    said_ = as_short_line(said);
    if (site_) (*ground_.sites)[*site_].details += " -> " + said_;
  }

  void before_sleep(Duration span) override {
    constexpr Duration kShortPause = std::chrono::milliseconds(100);
    if (span > kShortPause && span - kShortPause <= kLongestSleep - slept_)
      slept_ += span - kShortPause;
  }

  bool loses_answer() override {
    if (!is_due(CallFault::lost_answer)) return false;
    fault_length_ /= 2;  // The client would not wait longer.
    record(programs::kAimedReset, "it gets no answer to");
    world_.ledger().injected("client.lost_answer");
    world_.ledger().effective("client.lost_answer");
    machine_.scheduler().sleep_for(fault_length_);
    return true;
  }

  void after_call(Outcome outcome, const std::string& refusal, const std::string& value) override {
    const std::string_view ending = outcome == Outcome::ok     ? kCallDone
                                    : outcome != Outcome::fail ? kCallUnknown
                                    : refusal.empty()          ? kCallFailed
                                                               : kCallRefused;
    std::string detail = as_short_line(refusal + value);
    if (!refusal.empty() && !said_.empty()) detail += ": " + said_;
    const std::string answer = concat({ending, detail.empty() ? "" : ": ", detail});
    world_.trace().note(0, OwnCallEvent{machine_.name(), call_, answer});
    const auto expected =
        ground_.counts.find(concat({kCountOfExpectedRefusal, refusal.empty() ? ending : refusal}));
    if (expected != ground_.counts.end()) ++expected->second;
    ++ground_
          .counts[concat({kCountOfCalls, workload_, "|", ending, "|", refusal, "|", operation_})];
    if (is_due(CallFault::pause_after)) pause("after");
    if (is_due(CallFault::kill_after)) kill("after");
  }

  // The call is only a remark, so a stored failure still has its fault when a fix reorders the
  // calls.
  void record(const char* fault, std::string_view when) {
    ++world_.ledger().plans().begun[fault];
    record_fault(world_, {.name = fault,
                          .machines = {machine_.name()},
                          .length = fault_length_,
                          .remark = concat({when, " ", operation_})});
  }

  // A machine pauses or ends as soon as its fiber suspends.
  void pause(std::string_view when) {
    record(programs::kAimedPause, when);
    world_.at(world_.now() + fault_length_, [this] { machine_.resume(); });
    machine_.pause();
    machine_.scheduler().sleep_for(std::chrono::microseconds(1));
  }

  void kill(std::string_view when) {
    record(programs::kAimedKill, when);
    ++ground_.counts[concat({kCountOfWantedFault, programs::kAimedKill})];
    is_killed_ = true;
    world_.at(world_.now() + fault_length_, [this] {
      is_killed_ = false;
      if (!machine_.is_running()) machine_.restart();
    });
    machine_.kill();
    machine_.scheduler().sleep_for(fault_length_);
  }

  ClientGround& ground_;
  sim::Machine& machine_;
  sim::World& world_ = machine_.world();
  const std::string workload_;
  const Script script_;
  bool is_killed_ = false;
  Duration operation_at_{};
  Duration slept_{};
  std::map<std::string, std::uint64_t> items_;  // It counts the calls by their stream.

  // These describe the present call.
  std::string operation_;
  std::string call_;
  std::string said_;
  std::optional<std::size_t> site_;  // A position in ClientGround::sites.
  std::optional<CallFault> fault_;
  Duration fault_length_{};
};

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
  Result<StormRecipe> recipe = StormRecipe::from(options);
  if (!recipe) misuse(recipe.error().message);
  return *std::move(recipe);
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

// A client is paused or loses an answer only if the plan may do the like to a node.
std::vector<CallFault> call_faults_of(const StormRecipe& recipe) {
  const ClusterOptions& options = recipe.options;
  const auto has = [&](FaultKind kind) {
    return options.client_faults != ClientFaults::none && !options.faults.one_victim &&
           recipe.draws(kind, SIZE_MAX);
  };
  std::vector<CallFault> faults;
  if (has(FaultKind::reset_connections)) faults.assign(2, CallFault::lost_answer);
  if (has(FaultKind::pause))
    faults.insert(faults.end(), {CallFault::pause_after, CallFault::pause_before});
  if (options.client_faults == ClientFaults::kills)
    faults.insert(faults.end(), {CallFault::kill_after, CallFault::kill_before});
  return faults;
}

}  // namespace

struct UserStorm::State {
  Storm& running() const {
    if (ground.storm == nullptr) misuse("the storm has no cluster before run()");
    return *ground.storm;
  }

  std::vector<std::string> next_names(std::size_t count) const {
    std::vector<std::string> names;
    for (std::size_t number = 1; names.size() < count; ++number) {
      const std::string name = fmt::format("user{}", number);
      if (context.world.find_machine(name) == nullptr) names.push_back(name);
    }
    return names;
  }

  void add(std::deque<UserClient>& phase, const std::string& workload, Script script) {
    sim::Machine& machine = context.world.add_machine(next_names(1).front());
    phase.emplace_back(ground, machine, workload, std::move(script));
  }

  void note_activity() {
    const auto caller = std::ranges::find_if(during, &UserClient::is_calling);
    if (caller != during.end()) caller->note_activity();
  }

  void prepare_clients() {
    ground.faults = call_faults_of(recipe);
    ground.faults_per_million =
        pick<std::uint32_t>(context.choices.stream(stream_name(sim::StreamKind::aimed_rate)),
                            {10'000, 50'000, 100'000, 200'000});
    if (recipe.options.client_faults == ClientFaults::kills)
      ground.counts[concat({kCountOfWantedFault, programs::kAimedKill})] = 0;
  }

  void make_draft() {
    // Such a script chooses the members, and spends the fault budget.
    if (!with_verbs.empty()) recipe.parts.needs |= kNeedsOfTest | kNeedsOfVerbs;
    StormOptions base = small_storm();
    for (const auto& machine : context.world.machines()) base.clients.push_back(machine.get());
    base.draws_refusals = base.clients.empty() && with_verbs.empty();
    const bool has_own_data = !base.clients.empty() && !has_rules_of_0_9;
    if (!base.clients.empty() || !invariants.empty()) recipe.parts.needs |= kNeedsOfTest;
    if (has_own_data) recipe.parts.needs |= kLargeChunks;
    if (recipe.options.client_faults == ClientFaults::none) base.clients.clear();
    draft = std::make_unique<StormDraft>(context, std::move(base), recipe.parts);
    if (has_own_data && !draft->has("small_chunks")) draft->configure(allow_ordinary_data);
    recipe.apply_to(*draft);
    if (!with_verbs.empty()) draft->spare_durable_data();
    draft->options.joiners += spare_nodes;
    if (!has_rules_of_0_9) election_timeout = recipe.election_timeout();
    if (recipe.options.liveness_bound == ClusterOptions().liveness_bound)
      draft->options.liveness_bound = stretched(recipe.options.liveness_bound, election_timeout);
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
  std::vector<std::pair<std::string, std::function<bool()>>> invariants = {};
  std::vector<std::function<void(ClusterScript&)>> with_verbs = {};
  std::size_t spare_nodes = 0;
  std::size_t workloads = 0;
  bool has_rules_of_0_9 = false;

  // run() sets these.
  Duration election_timeout = {};
  FaultProfile fair = {};
  std::unique_ptr<StormDraft> draft = {};
  std::unique_ptr<ChosenFaults> faults = {};
  std::optional<sim::TrueTime> faults_began = {};
};

// It is the first episode, so that the test's clients and the script meet all others.
class UserStorm::Scripts : public Episode {
 public:
  explicit Scripts(State& state) : state_(state), context_(state.context) {}

  void before_faults() override {
    run_in_turn(state_.before);
    for (const auto& script : state_.with_verbs) {
      verbs_.unwind_if_failed();
      state_.running().oracles().start();
      state_.running().oracles().follow_members();
      script(verbs_);
    }
  }
  void play() override {
    state_.faults_began = context_.world.now();
    state_.faults->start();
    std::size_t node = state_.before.size();
    for (UserClient& client : state_.during) client.start(++node);
    if (!state_.invariants.empty()) check_invariants();
  }
  void at_rest() override {
    if (await(state_.during)) run_in_turn(state_.after);
  }

 private:
  void run_in_turn(std::deque<UserClient>& clients) {
    for (UserClient& client : clients) {
      // Outside the faults, a script should not meet a node that has left or is yet to join.
      client.start(state_.running().core().front() + 1);
      if (!await(clients)) return;
    }
  }

  bool await(const std::deque<UserClient>& clients) {
    const auto have_ended = [&] { return std::ranges::none_of(clients, &UserClient::is_busy); };
    const auto limit = [&] {
      Duration slept{};
      for (const UserClient& client : clients) slept = std::max(slept, client.slept());
      return state_.script_bound() + slept;
    };
    const sim::TrueTime begun = context_.world.now();
    for (Duration granted{}; granted < limit() && !context_.report.failed();) {
      granted = limit();
      if (context_.run_until(have_ended, begun + granted)) return true;
    }
    context_.report.fail("liveness", "script",
                         fmt::format("in a healthy cluster, a client of the test did not finish "
                                     "within {}; if it needs longer, raise script_bound",
                                     say(limit())),
                         context_.world.now());
    return false;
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
  ClusterScript verbs_{*state_.draft, "script"};
};

// It keeps the storm going until each chosen fault has had its whole length.
class UserStorm::Ending : public Episode {
 public:
  explicit Ending(State& state) : state_(state) {}

  Turn turn() const override { return Turn::together; }
  void play() override {
    while (!state_.faults->are_over() && state_.context.run_for(std::chrono::milliseconds(10)))
      continue;
  }

 private:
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
  state_before_run().add(state_->before, kFirstScripts, std::move(script));
}

void UserStorm::add_client(Script script) {
  State& state = state_before_run();
  state.add(state.during, state.next_names(1).front(), std::move(script));
}

std::vector<std::string> UserStorm::names_of_next_clients(std::size_t count) const {
  return state_->next_names(count);
}

void UserStorm::add_clients_of_workload(std::vector<Script> scripts) {
  const std::string name = fmt::format("workload {}", ++state_before_run().workloads);
  state_->ground.counts[concat({kCountOfActiveRuns, name})] = 0;
  for (Script& script : scripts) state_->add(state_->during, name, std::move(script));
}

void UserStorm::add_operations(const std::vector<OwnOperation>& operations,
                               const PerformOperation& perform, std::size_t clients) {
  std::vector<Script> scripts(clients);
  for (std::size_t number = 0; number < clients; ++number) {
    const auto next = std::make_shared<std::size_t>();  // It outlasts a kill of the client.
    scripts[number] = [this, operations, perform, number, next](ClusterClient& client) {
      while (*next < operations.size()) {
        const OwnOperation& operation = operations[(*next)++];
        if (operation.client != number) continue;
        await_operation(client, operation.at);
        perform(client, operation.value.get());
      }
    };
  }
  add_clients_of_workload(std::move(scripts));
}

void UserStorm::after_faults(Script script) {
  state_before_run().add(state_->after, kFinalScripts, std::move(script));
}

void UserStorm::add_script(std::function<void(ClusterScript&)> script, std::size_t spare_nodes) {
  state_before_run().with_verbs.push_back(std::move(script));
  state_->spare_nodes += spare_nodes;
}

void UserStorm::add_invariant(std::string name, std::function<bool()> holds) {
  state_before_run().invariants.emplace_back(std::move(name), std::move(holds));
}

void UserStorm::expect_refusal(const std::string& error) {
  if (error.empty())
    misuse("expect_refusal() needs the name of an error, such as \"NoSuchBucket\"");
  state_before_run().ground.counts[concat({kCountOfExpectedRefusal, error})] = 0;
}

bool UserStorm::run() {
  State& state = state_before_run();
  RunContext& context = state.context;
  state.prepare_clients();
  state.make_draft();
  StormDraft& draft = *state.draft;
  draft.options.make_plan = [&state](std::size_t nodes, const FaultProfile& fair) {
    state.fair = fair;
    if (!state.make_plan) return state.recipe.draw_plan(state.context.choices, nodes, fair);
    return state.make_plan(nodes, bounds_within(state.recipe.options.faults, nodes, fair));
  };
  draft.additions.emplace(draft.additions.begin(), [&state](Storm& storm) {
    state.ground.storm = &storm;
    state.faults = std::make_unique<ChosenFaults>(storm, state.recipe, state.fair);
    storm.add(std::make_unique<Scripts>(state));
  });
  draft.additions.emplace_back(
      [&state](Storm& storm) { storm.add(std::make_unique<Ending>(state)); });
  draft.run();
  if (context.report.failed()) return false;
  state.faults->count_evidence();
  return true;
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
    misuse("strike() works only during the faults: call it from add_client() or add_workload()");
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
}

Duration UserStorm::length() const {
  return state_->recipe.options.faults.span;
}

void UserStorm::await_operation(ClusterClient& client, Duration at) {
  client.sleep_for(std::max(at - elapsed(), Duration::zero()));
  std::ranges::find_if(state_->during, &UserClient::is_calling)->begin_operation(at);
}

const Evidence::Counts& UserStorm::counts() const {
  return state_->ground.counts;
}

std::shared_ptr<const std::vector<OwnCallSite>> UserStorm::call_sites() const {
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
