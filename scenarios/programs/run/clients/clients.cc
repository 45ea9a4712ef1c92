// Tested by tests/scenarios/programs/test_final_phase.py.
#include "scenarios/programs/run/clients/clients.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "core/runtime/env.h"
#include "scenarios/base/fingerprint.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/words.h"
#include "scenarios/programs/protocols/base/wire.h"
#include "scenarios/programs/protocols/protocols.h"
#include "scenarios/programs/run/clients/leader_promise.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

// After the storm, replicas have at least this long. Sentinel alone needs about 20 s to turn an old
// primary into a replica.
constexpr Duration kReplicasCatchUp = 60s;

// The first number of a text; nothing if it has none.
std::optional<std::int64_t> number_in(const std::string& text) {
  const std::size_t begin = text.find_first_of("0123456789");
  if (begin == std::string::npos) return std::nullopt;
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data() + begin, text.data() + text.size(), number);
  return error == std::errc() ? std::optional(number) : std::nullopt;
}

constexpr Duration kFinalStepRetry = std::chrono::milliseconds(200);

}  // namespace

void Clients::start(const std::vector<sim::Machine*>& machines) {
  machines_ = machines;
  for (std::size_t i = 0; i < machines.size(); ++i) {
    const Client& client = system_.clients[i];
    sim::Machine& machine = *machines[i];
    if (!client.store.protocol.empty()) {
      workloads_.push_back(make_workload({context_, machine, client, on_write_}));
      if (client.store.model == "kv" || client.store.model == "register") {
        keyed_stores_.push_back({client.store, machine, *workloads_.back()});
      }
      start_sessions(machine, client, *workloads_.back());
      continue;
    }
    Dialogue& dialogue = dialogues_.emplace_back(Dialogue{.client = client});
    dialogue.server = scenarios::host_of(client.request.to);
    machine.start([this, &dialogue, &machine](Env& env) {
      if (dialogue.client.request.to.empty()) {
        return converse(env, dialogue, [&] { return command(env, machine, dialogue); });
      }
      RequestClient requester(env, dialogue.client.request);
      converse(env, dialogue, [&] { return request(requester, dialogue); });
    });
  }
}

void Clients::start_sessions(sim::Machine& machine, const Client& client,
                             GeneratedWorkload& workload) {
  for (std::size_t session = 0; session < client.store.sessions; ++session) {
    Dialogue& dialogue = dialogues_.emplace_back(Dialogue{.client = client});
    FinalSteps::Progress& progress = final_steps_.add_session(client);
    dialogue.server = progress.server =
        scenarios::host_of(servers_of_session(client.store, session).front());
    const auto program = [this, session, &dialogue, &workload, &progress](Env& env) {
      const auto opened = workload.open(env, session);
      converse(env, dialogue, [&] { return opened->attempt(); });
      final_steps_.take(env, *opened, progress);
    };
    if (session == 0) {
      machine.start(program);
    } else {
      machine.spawn(fmt::format("session {}", session + 1), program);
    }
  }
}

void Clients::converse(Env& env, Dialogue& dialogue, const Ask& ask) {
  while (dialogue.client.store.protocol.empty() || !final_steps_.have_begun()) {
    const sim::TrueTime begin = context_.world.now();
    const bool was_last_look = is_last_look_;
    dialogue.trouble = ask();
    if (dialogue.trouble.empty()) {
      // A session that began to ask in the very instant of the storm's end has read no replica.
      const bool is_early = is_last_look_ && !was_last_look;
      if (!is_early || dialogue.client.store.protocol.empty()) dialogue.answered = begin;
      ++context_.report.evidence().operations;
    }
    context_.report.count(dialogue.trouble.empty() ? "answered as expected" : "not answered");
    if (dialogue.client.request.only_one.empty()) {
      env.scheduler.sleep_for(dialogue.client.every);
    } else {
      report_to_group(env, dialogue, begin);
    }
  }
}

void Clients::report_to_group(Env& env, const Dialogue& dialogue, sim::TrueTime begin) {
  const Request& asked = dialogue.client.request;
  const std::string& name = dialogue.client.host.name;
  std::shared_ptr<LeaderPromise>& promise = groups_[asked.only_one];
  if (!promise) promise = std::make_shared<LeaderPromise>(context_, LeaderSign(), asked.only_one);
  if (dialogue.trouble.empty()) {
    promise->leads(scenarios::host_of(asked.to), name, begin, "");
  } else {
    promise->does_not_lead(name);
  }
  pause_between_probes(env, dialogue.client.every, [&] { return promise->is_contested(name); });
}

Trouble Clients::request(RequestClient& requester, Dialogue& dialogue) {
  const sim::TrueTime begin = context_.world.now();
  Trouble trouble = requester.ask();
  if (dialogue.client.request.is_strict) context_.report.checked(scenarios::promise::kExpect);
  if (requester.is_reply_wrong()) note_wrong_reply(dialogue, requester);
  if (trouble.empty()) dialogue.good_reply = requester.reply();
  if (!trouble.empty() || !dialogue.client.request.must_grow) return trouble;
  const std::optional<std::int64_t> number = number_in(requester.reply());
  if (!number) return fmt::format("there is no number in '{}'", printable(requester.reply()));
  const GoodReply reply{.client = &dialogue.client, .begin = begin, .end = context_.world.now()};
  if (dialogue.number) context_.report.checked(scenarios::promise::kMustGrow);
  if (dialogue.number && *number <= *dialogue.number) {
    const std::string& name = dialogue.client.host.name;
    const scenarios::Contradiction replies = {
        labelled(dialogue.numbered, fmt::format("answered {}", *dialogue.number)),
        labelled(reply, fmt::format("answered {}", *number))};
    scenarios::fail_with_contradiction(
        context_, scenarios::promise::kMustGrow, name,
        fmt::format("{} was told {} after {}: {}", name, *number, *dialogue.number,
                    scenarios::say_in_order(replies)),
        replies);
  }
  dialogue.number = number;
  dialogue.numbered = reply;
  return "";
}

// Without `strict`, another reply may be an honest "not now", so it is only a warning.
void Clients::note_wrong_reply(Dialogue& dialogue, RequestClient& requester) {
  const Request& asked = dialogue.client.request;
  if (!dialogue.answered || !asked.only_one.empty()) return;
  const std::string& name = dialogue.client.host.name;
  const std::string reply = requester.reply();
  const std::string gist = scenarios::gist_of(printable(reply));
  // A correct server may be stopped between two writes. Its next reply is then good, or missing.
  const auto may_be_cut_short = [&] {
    const bool is_good = requester.ask().empty();
    return is_good ? dialogue.good_reply.starts_with(reply) : !requester.is_reply_wrong();
  };
  if (asked.is_strict && requester.lacks_length() && may_be_cut_short()) {
    context_.report.warn(fmt::format(
        "{} got a reply without '{}' that may have been cut short; a Content-Length would tell",
        name, printable(asked.expect)));
  } else if (asked.is_strict) {
    context_.fail(scenarios::promise::kExpect, fmt::format("{}: {}", name, gist),
                  fmt::format("{}, but {} expects '{}'", unexpected_reply(asked.to, reply), name,
                              printable(asked.expect)),
                  {.machines = {dialogue.server}, .reason = printable(reply)});
  } else if (!std::exchange(dialogue.has_warned, true)) {
    context_.report.warn(fmt::format(
        "{} got a reply without '{}'{}{}; if that is a bug, give the client 'strict = true'", name,
        printable(asked.expect), gist.empty() ? "" : ": ", gist));
  }
}

scenarios::ContradictingOperation Clients::labelled(const GoodReply& reply,
                                                    std::string_view words) {
  const std::string server = scenarios::host_of(reply.client->request.to);
  return {.client = reply.client->host.name,
          .server = server,
          .called = reply.begin,
          .returned = reply.end,
          .label = fmt::format("{} {}", server, words)};
}

Trouble Clients::command(Env& env, sim::Machine& machine, Dialogue& dialogue) {
  const Client& client = dialogue.client;
  const Runner::End end = runner_.run(env, machine, client.host);
  if (end.exit_code == client.exit_code) return "";
  return {fmt::format("{} ended with exit code {} and printed last: {}", client.host.program.path,
                      end.exit_code, end.last_line),
          end.last_line};
}

void Clients::begin_last_look() {
  is_last_look_ = true;
  for (const auto& workload : workloads_) workload->begin_last_look();
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    if (system_.clients[i].host.program.path.empty()) continue;
    scenarios::end_process(*machines_[i]);
    machines_[i]->restart();
  }
}

bool Clients::is_answered(const Dialogue& dialogue, sim::TrueTime since) const {
  const std::string& group = dialogue.client.request.only_one;
  return std::any_of(dialogues_.begin(), dialogues_.end(), [&](const Dialogue& each) {
    const bool counts = group.empty() ? &each == &dialogue : each.client.request.only_one == group;
    return counts && each.answered >= since;
  });
}

std::optional<Clients::Unanswered> Clients::wait_for_answers(Duration within) {
  const sim::TrueTime since = context_.world.now();
  const auto is_done = [&](const Dialogue& each) { return is_answered(each, since); };
  if (!dialogues_.empty()) context_.report.checked(scenarios::promise::kAnswerWithin);
  const bool are_all = context_.run_until(
      [&] { return std::all_of(dialogues_.begin(), dialogues_.end(), is_done); }, since + within);
  if (are_all || context_.report.failed()) return std::nullopt;
  const auto may_lag = [&](const Dialogue& each) {
    return is_done(each) || each.trouble.may_be_lag;
  };
  if (within < kReplicasCatchUp && std::ranges::all_of(dialogues_, may_lag)) {
    within = kReplicasCatchUp;
    (void)context_.run_until([&] { return std::ranges::all_of(dialogues_, is_done); },
                             since + within);
  }
  const auto found = std::find_if_not(dialogues_.begin(), dialogues_.end(), is_done);
  if (found == dialogues_.end() || context_.report.failed()) return std::nullopt;
  const std::string& name = found->client.host.name;
  return Unanswered{.client = name,
                    .message = fmt::format("did not answer {} within {}: {}", name,
                                           scenarios::say(within), found->trouble),
                    .server = found->server,
                    .said = found->trouble.reply};
}

std::optional<Clients::Unanswered> Clients::finish(Duration within) {
  if (runner_.former_rules().of_0_5) return std::nullopt;
  const FinalSteps::Progress* const stuck = final_steps_.wait(within, kReplicasCatchUp);
  if (stuck == nullptr) return std::nullopt;
  const std::string& name = stuck->client.host.name;
  return Unanswered{.client = name,
                    .message = fmt::format("did not let {} finish within {}: {}", name,
                                           scenarios::say(within), stuck->trouble),
                    .server = stuck->server,
                    .said = stuck->trouble.reply};
}

void Clients::begin_burst(const std::string& machine, std::size_t writes) {
  constexpr std::size_t kWriters = 16;
  // A register has no other keys, and a file that sets `sessions` limits the connections.
  const auto store = std::ranges::find_if(keyed_stores_, [](const KeyedStore& each) {
    const StoreRequests& asked = each.requests;
    return asked.model == "kv" && asked.has_default_sessions && asked.read_percent != 100U;
  });
  if (store == keyed_stores_.end() || burst_writers_ > kWriters) return;
  std::string server = store->requests.servers.front();
  for (const std::string& each : store->requests.servers) {
    if (scenarios::host_of(each) == machine) server = each;
  }
  context_.world.trace().remark(fmt::format("a burst of {} writes goes to {}", writes, server));
  const auto goes_on = [this, left = std::make_shared<std::size_t>(writes)] {
    if (is_last_look_ || *left == 0) return false;
    --*left;
    ++burst_writes_;
    return true;
  };
  burst_writers_ += kWriters;
  for (std::size_t writer = 0; writer < kWriters; ++writer) {
    store->machine.spawn("burst", [this, store, server, goes_on](Env& env) {
      store->workload.write_burst(env, server, goes_on);
      --burst_writers_;
    });
  }
}

// Some replicas catch up by one entry with each heartbeat.
Duration Clients::aftermath() const {
  return std::min<Duration>(std::chrono::ceil<std::chrono::seconds>(burst_writes_ * 100ms), 5min);
}

bool Clients::can_read_all() const {
  return !keyed_stores_.empty();
}

bool Clients::read_all(const std::string& away, Duration within) {
  const sim::TrueTime limit = context_.world.now() + within;
  const auto readers = std::make_shared<std::size_t>(0);
  for (const KeyedStore& store : keyed_stores_) {
    for (std::size_t session = 0; session < store.requests.sessions; ++session) {
      if (scenarios::host_of(servers_of_session(store.requests, session)[0]) == away) continue;
      ++*readers;
      store.machine.spawn("tour", [this, &store, session, limit, readers](Env& env) {
        store.workload.read_all(env, session, [&] { return context_.world.now() <= limit; });
        --*readers;
      });
    }
  }
  return context_.run_until([&] { return *readers == 0; }, limit);
}

void Clients::check() {
  for (const auto& workload : workloads_) workload->check();
}

void FinalSteps::take(Env& env, GeneratedWorkload::Session& session, Progress& progress) {
  while (!progress.is_done) {
    const FinalStep step = session.finish();
    if (step.trouble.empty()) {
      progress.at = context_.world.now();
      progress.is_done = step.is_last;
    } else {
      progress.trouble = step.trouble;
      env.scheduler.sleep_for(kFinalStepRetry);
    }
  }
  while (true) env.scheduler.park();  // The client's machine would end with its first fiber.
}

const FinalSteps::Progress* FinalSteps::wait(Duration within, Duration lag) {
  have_begun_ = true;
  // A session begins when its present pause is over.
  for (Progress& each : sessions_) each.at = context_.world.now() + each.client.every;
  const auto are_done = [this] { return std::ranges::all_of(sessions_, &Progress::is_done); };
  while (!are_done() && !context_.report.failed()) {
    for (const Progress& each : sessions_) {
      const Duration limit = each.trouble.may_be_lag ? std::max(within, lag) : within;
      if (!each.is_done && context_.world.now() > each.at + limit) return &each;
    }
    (void)context_.run_until(are_done, context_.world.now() + kFinalStepRetry);
  }
  return nullptr;
}

RequestClient::RequestClient(Env& env, const Request& request)
    : env_(env),
      request_(request),
      wire_(env, request.to),
      http_(env.network, env.scheduler, request.to, scenarios::HttpClient::Replies::any_valid) {}

Trouble RequestClient::ask() {
  reply_.clear();
  const Deadline deadline = Deadline::in(env_.clock, kPatience);
  const Trouble trouble = request_.get.empty() ? Trouble(ask_tcp(deadline)) : ask_http(deadline);
  is_reply_wrong_ = trouble.empty() && !reply_.contains(request_.expect);
  return is_reply_wrong_ ? unexpected_reply(request_.to, reply_) : trouble;
}

Trouble RequestClient::ask_http(Deadline deadline) {
  const scenarios::CallResult result = http_.call({.target = request_.get}, deadline);
  if (result.end != scenarios::CallResult::End::answered) return request_.to + ": " + result.why;
  reply_ = result.response.body;
  headers_ = result.response.headers;
  lacks_length_ = result.response.header("Content-Length") == nullptr &&
                  result.response.header("Transfer-Encoding") == nullptr;
  constexpr int kOk = 200;
  return result.response.status == kOk
             ? ""
             : unexpected_status(request_.to, result.response.status, reply_);
}

std::string RequestClient::ask_tcp(Deadline deadline) {
  const bool was_connected = wire_.is_connected();
  std::string trouble = exchange(deadline);
  // Many servers close the connection after a reply, or when it is idle.
  const bool was_closed = was_connected && !trouble.empty() && reply_.empty();
  return was_closed && env_.clock.now() < deadline.at ? exchange(deadline) : trouble;
}

std::string RequestClient::exchange(Deadline deadline) {
  if (std::string trouble = wire_.connect(deadline); !trouble.empty()) return trouble;
  if (request_.send.empty()) {
    wire_.close();
    return "";
  }
  const auto has = [this](const std::string& text) { return wire_.reply().contains(text); };
  const auto is_whole = [&](const std::string& reply) {
    return reply.ends_with(request_.until) || (has(request_.until) && has(request_.expect));
  };
  const std::string trouble = wire_.exchange(request_.send, is_whole, deadline);
  reply_ = wire_.reply();
  // The rest of this reply must not be taken for the next one.
  if (!reply_.ends_with(request_.until)) wire_.close();
  return has(request_.until) ? "" : trouble;
}

}  // namespace keelson::programs
