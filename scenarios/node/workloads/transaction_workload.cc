#include "scenarios/node/workloads/transaction_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

#include "core/base/check.h"
#include "scenarios/base/client_trace.h"
#include "scenarios/node/oracles/serializability.h"

namespace keelson::scenarios {

static Outcome commit_outcome(kv::Transaction& transaction, Deadline deadline) {
  const kv::CommitOutcome::Kind kind = transaction.commit(deadline).kind;
  if (kind == kv::CommitOutcome::Kind::committed) return Outcome::ok;
  return kind == kv::CommitOutcome::Kind::aborted ? Outcome::fail : Outcome::unknown;
}

TransactionWorkload::TransactionWorkload(sim::World& world, Cluster& cluster,
                                         const TransactionClients& clients, std::string_view name,
                                         Report& report)
    : world_(world),
      report_(report),
      races_(world, report, std::string(name), clients.interval, /*may_race=*/true),
      cluster_(cluster),
      interval_(clients.interval),
      patience_(clients.patience),
      turns_(clients.count) {
  for (std::size_t i = 0; i < turns_.size(); ++i) {
    turns_[i].chance = &world.choices().stream(fmt::format("{}/{}/op", name, i));
  }
}

void TransactionWorkload::start() {
  for (std::size_t i = 0; i < turns_.size(); ++i) tick(i);
}

void TransactionWorkload::settle() {
  Workload::settle();
  for (std::size_t i = 0; i < turns_.size(); ++i) tick(i);
}

bool TransactionWorkload::has_stopped() const {
  return std::none_of(turns_.begin(), turns_.end(),
                      [this](const Turns& turns) { return is_busy(turns); });
}

// A process takes its fibers with it, also one that has not had its first turn.
bool TransactionWorkload::is_busy(const Turns& turns) const {
  return turns.busy_on != nullptr && turns.busy_on->is_running() &&
         turns.busy_on->incarnation() == turns.busy_in;
}

// One turn of a client, on whatever node it finds; and the next one later.
void TransactionWorkload::tick(std::size_t client) {
  if (is_settled_ || (is_stopping_ && !is_settling_)) return;
  Turns& turns = turns_[client];
  const auto spread = static_cast<std::uint64_t>(1 + interval_.count());
  const Duration pause = races_.pause(interval_ / 2 + Duration(turns.chance->choose(spread)));
  world_.at(world_.now() + pause, [this, client] { tick(client); });
  if (is_resting_ || is_busy(turns)) return;
  const std::size_t node = 1 + turns.chance->choose(cluster_.size());
  const bool begun = cluster_.spawn_client(
      node, [this, client](Env& env, Node& its_node) { take_turn(env, its_node, client); });
  if (!begun) return;
  turns.busy_on = &cluster_.machine(node);
  turns.busy_in = turns.busy_on->incarnation();
}

void TransactionWorkload::take_turn(Env& env, Node& node, std::size_t client) {
  struct Turn {
    ~Turn() {
      workload.turn_has_ended(client);
      workload.races_.release(client);
      workload.turns_[client].busy_on = nullptr;
    }
    TransactionWorkload& workload;
    std::size_t client;
  } const turn{*this, client};
  if (is_set_up_ && !is_settling_) return work(env, node, client);
  if (client == 0 && touch_all(env, node)) (is_settling_ ? is_settled_ : is_set_up_) = true;
}

CycleWorkload::CycleWorkload(sim::World& world, Cluster& cluster, const CycleOptions& options,
                             Report& report)
    : TransactionWorkload(world, cluster, options.clients, "cycle", report),
      keys_(options.keys),
      clients_(options.clients.count) {}

void CycleWorkload::work(Env& env, Node& node, std::size_t client) {
  const bool looks = chance(client).choose(4) == 3;
  sim::Machine& machine = host_of(node);
  const std::uint64_t traced = trace_call(
      machine, fmt::format("{}: {} the ring", client, looks ? "read" : "permute"), machine.name());
  const Outcome outcome = looks ? look(env, node) : permute(env, node, client);
  trace_return(machine, traced, outcome, outcome == Outcome::ok ? "done" : "");
}

void CycleWorkload::turn_has_ended(std::size_t client) {
  if (clients_[client].is_writing) ++clients_[client].unknown;
  clients_[client].is_writing = false;
}

std::vector<Bytes> CycleWorkload::keys(const CycleOptions& options) {
  std::vector<Bytes> all;
  for (std::uint64_t at = 0; at < options.keys; ++at) all.push_back(link(at));
  for (std::size_t i = 0; i < options.clients.count; ++i) all.push_back(counter(i));
  return all;
}

// Writes every link: of a new ring at first, in the end those that are there.
bool CycleWorkload::touch_all(Env& env, Node& node) {
  const Deadline deadline = deadline_in(env);
  kv::Transaction transaction(node.coordinator());
  for (std::uint64_t at = 0; at < keys_; ++at) {
    const auto found = transaction.get(link(at), deadline);
    if (!found) return false;
    const Bytes first = std::to_string((at + 1) % keys_);
    transaction.put(link(at), found->value_or(first));
  }
  const auto reading = read_all(transaction, deadline);
  if (!reading || commit_outcome(transaction, deadline) != Outcome::ok) return false;
  judge(*reading);
  return true;
}

std::optional<std::uint64_t> CycleWorkload::number_at(kv::Transaction& transaction,
                                                      const Bytes& key, Deadline deadline) {
  const auto found = transaction.get(key, deadline);
  if (!found) return std::nullopt;
  std::uint64_t number = 0;
  if (*found) std::from_chars((*found)->data(), (*found)->data() + (*found)->size(), number);
  return number;
}

// a -> b -> c -> d becomes a -> c -> b -> d.
Outcome CycleWorkload::permute(Env& env, Node& node, std::size_t number) {
  Client& client = clients_[number];
  const Deadline deadline = deadline_in(env);
  const std::uint64_t least = client.committed;
  kv::Transaction transaction(node.coordinator());
  const std::uint64_t a = chance(number).choose(keys_);
  const auto b = number_at(transaction, link(a), deadline);
  const auto c = b ? number_at(transaction, link(*b), deadline) : b;
  const auto d = c ? number_at(transaction, link(*c), deadline) : c;
  const auto count = d ? number_at(transaction, counter(number), deadline) : d;
  if (!count) {
    ++aborted_;
    return Outcome::fail;
  }
  judge_count(number, *count, least);  // A snapshot is one even if nothing comes of it.
  transaction.put(link(a), std::to_string(*c));
  transaction.put(link(*c), std::to_string(*b));
  transaction.put(link(*b), std::to_string(*d));
  transaction.put(counter(number), std::to_string(*count + 1));
  client.is_writing = true;
  const Outcome outcome = commit_outcome(transaction, deadline);
  client.is_writing = outcome == Outcome::unknown;
  if (outcome == Outcome::ok) ++client.committed;
  if (outcome == Outcome::fail) ++aborted_;
  if (outcome == Outcome::unknown) report_.reached("cycle: a transaction of unknown outcome");
  return outcome;
}

// Every link and every counter; nothing if one cannot be read.
std::optional<CycleWorkload::Reading> CycleWorkload::read_all(kv::Transaction& transaction,
                                                              Deadline deadline) {
  Reading reading;
  for (const Client& client : clients_) reading.least.push_back(client.committed);
  for (std::uint64_t at = 0; at < keys_; ++at) {
    const auto found = number_at(transaction, link(at), deadline);
    if (!found) return std::nullopt;
    reading.next.push_back(*found);
  }
  for (std::size_t i = 0; i < clients_.size(); ++i) {
    const auto count = number_at(transaction, counter(i), deadline);
    if (!count) return std::nullopt;
    reading.counts.push_back(*count);
  }
  return reading;
}

// A transaction that has written nothing is over when it has read.
Outcome CycleWorkload::look(Env& env, Node& node) {
  kv::Transaction transaction(node.coordinator());
  const auto reading = read_all(transaction, deadline_in(env));
  if (!reading) return Outcome::fail;
  judge(*reading);
  ++looked_;
  return Outcome::ok;
}

// --- the judge ---

void CycleWorkload::judge(const Reading& reading) {
  for (std::size_t i = 0; i < clients_.size(); ++i) {
    judge_count(i, reading.counts[i], reading.least[i]);
  }
  const std::vector<std::uint64_t>& next = reading.next;
  std::set<std::uint64_t> seen;
  std::uint64_t at = 0;
  while (at < next.size() && seen.insert(at).second) at = next[at];
  if (at == 0 && seen.size() == next.size()) return;
  report_.fail("serializability", "broken ring",
               fmt::format("the links of {} keys are no ring any more: {}", next.size(),
                           fmt::join(next, " ")),
               world_.now());
}

// Only this client writes its counter, one transaction after the other.
void CycleWorkload::judge_count(std::size_t number, std::uint64_t seen, std::uint64_t least) {
  const Client& client = clients_[number];
  const std::uint64_t most = client.committed + client.unknown + (client.is_writing ? 1 : 0);
  if (seen >= least && seen <= most) return;
  report_.fail("serializability", seen < least ? "a transaction was lost" : "done twice",
               fmt::format("client {} has counted {} transactions, of which {} were answered "
                           "before and at most {} can have happened",
                           number, seen, least, most),
               world_.now());
}

void CycleWorkload::check() {
  std::uint64_t committed = 0;
  for (const Client& client : clients_) {
    committed += client.committed;
    report_.count("transactions unknown", client.unknown);
  }
  report_.count("transactions committed", committed);
  report_.count("transactions aborted", aborted_);
  report_.count("rings looked at", looked_);
  if (committed > 0) report_.reached("cycle: the ring was permuted");
  if (looked_ > 0) report_.reached("cycle: the ring was read beside those who permute it");
}

namespace {

using Values = std::vector<std::uint64_t>;

// A list is written as its values, each with a blank behind it.
Values parse(BytesView bytes) {
  Values values;
  const char* at = bytes.data();
  const char* const end = at + bytes.size();
  while (at != end) {
    std::uint64_t value = 0;
    const auto parsed = std::from_chars(at, end, value);
    // What a node made up is a value that nobody has written.
    if (parsed.ec != std::errc() || parsed.ptr == end) return {0};
    values.push_back(value);
    at = parsed.ptr + 1;
  }
  return values;
}

}  // namespace

AppendWorkload::AppendWorkload(sim::World& world, Cluster& cluster, const AppendOptions& options,
                               Report& report)
    : TransactionWorkload(world, cluster, options.clients, "append", report), options_(options) {
  CHECK(options.folders > 0 && options.lists_a_folder > 0 && options.steps_most > 0);
}

// --- what is asked ---

std::vector<Bytes> AppendWorkload::keys(const AppendOptions& options) {
  std::vector<Bytes> all;
  for (std::size_t folder = 0; folder < options.folders; ++folder) {
    for (std::size_t list = 0; list < options.lists_a_folder; ++list) {
      all.push_back(key_of(folder, list));
    }
  }
  return all;
}

bool AppendWorkload::touch_all(Env& env, Node& node) {
  std::vector<Step> steps;
  for (std::size_t folder = 0; folder < options_.folders; ++folder) {
    if (races_.are_on()) steps.push_back({.kind = Step::Kind::scan, .folder = folder});
    for (std::size_t list = 0; list < options_.lists_a_folder; ++list) {
      steps.push_back({.kind = Step::Kind::read, .folder = folder, .list = list});
      steps.push_back(
          {.kind = Step::Kind::append, .folder = folder, .list = list, .value = next_value_++});
    }
  }
  return perform(env, node, 0, steps);
}

void AppendWorkload::work(Env& env, Node& node, std::size_t client) {
  const bool only_reads = chance(client).chance(250'000);
  std::vector<Step> steps;
  const std::size_t count = 1 + chance(client).choose(options_.steps_most);
  while (steps.size() < count) steps.push_back(draw_step(client, only_reads));
  (void)perform(env, node, client, steps);
}

AppendWorkload::Step AppendWorkload::draw_step(std::size_t client, bool only_reads) {
  sim::ChoiceStream& chance = TransactionWorkload::chance(client);
  Step step;
  const std::size_t kind = chance.choose(only_reads ? 4 : 8);
  if (kind == 3 || races_.one_in(2)) step.kind = Step::Kind::scan;
  if (kind > 3) {
    step.kind = Step::Kind::append;
    step.value = next_value_++;
  }
  step.folder = races_.key(client, chance.choose(options_.folders), options_.folders, /*width=*/2);
  step.list = chance.choose(options_.lists_a_folder);
  if (races_.are_on()) step.list = (step.list + static_cast<std::size_t>(races_.beat())) % lists_;
  return step;
}

std::vector<TransactionStep> AppendWorkload::as_told(const std::vector<Step>& steps) const {
  std::vector<TransactionStep> told;
  for (const Step& step : steps) {
    const bool is_append = step.kind == Step::Kind::append;
    const bool is_scan = step.kind == Step::Kind::scan;
    const std::size_t first = is_scan ? 0 : step.list;
    const std::size_t last = is_scan ? lists_ - 1 : step.list;
    for (std::size_t list = first; list <= last; ++list) {
      told.push_back(
          {.kind = is_append ? TransactionStep::Kind::append : TransactionStep::Kind::read,
           .key = list_name(step.folder, list),
           .value = step.value,
           .list = {}});
    }
  }
  return told;
}

// --- asking ---

// Whether it was committed.
bool AppendWorkload::perform(Env& env, Node& node, std::size_t client,
                             const std::vector<Step>& steps) {
  const auto id = history_.invoke(static_cast<std::uint32_t>(client + 1), as_told(steps),
                                  to_string(node.config().node_id), world_.now());
  const Transaction& told = history_.transactions()[id];
  sim::Machine& machine = host_of(node);
  const std::uint64_t traced = trace_call(machine, describe_steps(told), told.where);
  const Deadline deadline = deadline_in(env);
  kv::Transaction transaction(node.coordinator());
  const auto lists = take_steps(transaction, steps, deadline);
  const Outcome outcome = lists ? commit_outcome(transaction, deadline) : Outcome::fail;
  history_.finish(id, outcome, world_.now(), lists.value_or(TransactionHistory::Lists()));
  if (outcome == Outcome::ok && is_over_several_groups(node, steps)) ++over_several_groups_;
  trace_return(machine, traced, outcome, describe_steps(history_.transactions()[id]));
  return outcome == Outcome::ok;
}

bool AppendWorkload::is_over_several_groups(Node& node, const std::vector<Step>& steps) {
  std::set<GroupId> groups;
  for (const Step& step : steps) groups.insert(node.coordinator().group_of(key_of(step.folder, 0)));
  return groups.size() > 1 && std::ranges::count(steps, Step::Kind::append, &Step::kind) > 0;
}

std::optional<std::vector<Values>> AppendWorkload::take_steps(kv::Transaction& transaction,
                                                              const std::vector<Step>& steps,
                                                              Deadline deadline) {
  std::vector<Values> lists;
  for (const Step& step : steps) {
    if (step.kind == Step::Kind::scan) {
      if (!scan(transaction, step.folder, lists, deadline)) return std::nullopt;
      continue;
    }
    const Bytes key = key_of(step.folder, step.list);
    const auto found = transaction.get(key, deadline);
    if (!found) return std::nullopt;
    if (step.kind == Step::Kind::append) {
      transaction.put(key, fmt::format("{}{} ", found->value_or(""), step.value));
    } else {
      lists.push_back(parse(found->value_or("")));
    }
  }
  return lists;
}

bool AppendWorkload::scan(kv::Transaction& transaction, std::size_t folder,
                          std::vector<Values>& lists, Deadline deadline) {
  const Bytes from = kv::spread(folder_name(folder)) + folder_name(folder);
  Bytes to = from;
  ++to.back();
  const auto rows = transaction.scan(from, to, lists_ + 1, deadline);
  if (!rows) return false;
  std::map<Bytes, Values> found;
  for (const auto& [key, value] : *rows) found.emplace(key, parse(value));
  for (std::size_t list = 0; list < lists_; ++list) {
    lists.push_back(std::move(found[key_of(folder, list)]));
  }
  return true;
}

// --- the judge ---

void AppendWorkload::check() {
  std::map<Outcome, std::uint64_t> outcomes;
  for (const Transaction& transaction : history_.transactions()) ++outcomes[transaction.outcome];
  const SerializabilityReport found = check_serializability(history_, Readers::list_by_list);
  report_.count("transactions committed", outcomes[Outcome::ok]);
  report_.count("transactions aborted", outcomes[Outcome::fail]);
  report_.count("transactions unknown", outcomes[Outcome::unknown] + outcomes[Outcome::pending]);
  report_.count("transactions over several groups", over_several_groups_);
  report_.count("lists read", found.lists_read);
  report_.count("dependencies between transactions", found.dependencies);
  if (over_several_groups_ > 2) report_.reached("list append: over several groups");
  if (outcomes[Outcome::unknown] > 0) report_.reached("list append: an unknown outcome");
  if (found.committed > outcomes[Outcome::ok]) {
    report_.reached("list append: what was unknown was seen");
  }
  if (found.holds()) return;
  const SerializabilityFinding& worst = found.findings.front();
  report_.fail("serializability", name_of(worst.anomaly),
               fmt::format("{}: {}", name_of(worst.anomaly), worst.message), world_.now());
}

}  // namespace keelson::scenarios
