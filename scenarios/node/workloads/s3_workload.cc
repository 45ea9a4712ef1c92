#include "scenarios/node/workloads/s3_workload.h"

#include <memory>

#include "scenarios/base/client_trace.h"
#include "scenarios/base/words.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/oracles/store_models.h"
#include "scenarios/node/workloads/operation_paths.h"
#include "sim/machine.h"

namespace keelson::scenarios {

S3Workload::S3Workload(sim::World& world, const S3WorkloadOptions& options, Report& report)
    : StagedWorkload(world,
                     {.nodes = options.nodes,
                      .clients = options.clients,
                      .interval = options.interval,
                      .patience = options.patience,
                      .draws_only_at_work = true,
                      .may_race = false},
                     report, "client", "c"),
      s3_(options) {
  is_settled_ = true;  // There is no last look.
}

std::string S3Workload::key(std::size_t number) { return concat({"key-", std::to_string(number)}); }

bool S3Workload::set_up(Client& client) {
  for (const std::string& bucket : s3_.buckets) {
    for (std::size_t attempt = 0;; ++attempt) {
      S3Client s3(client.env, Cluster::address(1 + attempt % s3_.nodes, kS3Port), bucket, s3_.keys);
      const auto answer = s3.create_bucket(Deadline::in(client.env.clock, s3_.patience));
      if (answer.outcome == Outcome::ok) break;
      client.env.scheduler.sleep_for(std::chrono::milliseconds(50));
    }
  }
  return true;
}

Call S3Workload::draw_call(Client& client, const std::string& key) {
  Call call;
  const auto fresh_value = [&] {
    Bytes value = concat({"v", std::to_string(next_value_++)});
    value.resize(value.size() + client.chance.choose(s3_.value_bytes_most), '.');
    return value;
  };
  switch (s3_.only_writes ? 5 : client.chance.choose(10)) {
    case 5: case 6: case 7:
      call.kind = Call::Kind::put;
      call.value = fresh_value();
      return call;
    case 8: {
      const auto last_read = client.protocol.last_read.find(key);
      call.kind = last_read == client.protocol.last_read.end() ? Call::Kind::put_if_absent
                                                               : Call::Kind::put_if_match;
      if (last_read != client.protocol.last_read.end()) call.expected = last_read->second;
      call.value = fresh_value();
      return call;
    }
    case 9:
      call.kind = client.chance.chance(500'000) ? Call::Kind::put_if_absent : Call::Kind::remove;
      if (call.kind == Call::Kind::put_if_absent) call.value = fresh_value();
      return call;
    default:
      return call;  // A get.
  }
}

void S3Workload::work(Client& client) {
  const std::string& bucket = s3_.buckets[client.chance.choose(s3_.buckets.size())];
  const std::string object = key(client.chance.choose(s3_.keys_a_bucket));
  const std::string name = concat({bucket, "/", object});
  const Call call = draw_call(client, name);
  Manners manners;
  manners.kind = static_cast<Manners::Kind>(
      client.chance.rarely(s3_.bad_manners_per_thousand * 1000, 6));
  manners.pause = std::chrono::milliseconds(5);
  const bool moves = client.chance.chance(100'000);
  if (moves) client.protocol.node = 1 + client.chance.choose(s3_.nodes);

  auto& connection = client.protocol.connections[{client.protocol.node, bucket}];
  if (!connection) {
    connection = std::make_unique<S3Client>(
        client.env, Cluster::address(client.protocol.node, kS3Port), bucket, s3_.keys);
  }
  const std::string node = concat({"n", std::to_string(client.protocol.node)});
  const auto id = history_.call(client.number, name, call, node, world_.now());
  sim::Machine& machine = client.protocol.machine;
  const std::uint64_t traced = trace_call(machine, describe_call(history_.operations()[id]), node);
  const S3Answer answer = connection->perform(
      object, call, Deadline::in(client.env.clock, s3_.patience), manners);
  if (!answer.violation.empty()) {
    fail("s3 protocol", answer.error_code, answer.violation);
  }
  if (answer.outcome == Outcome::ok) {
    history_.ok(id, answer.answer, world_.now());
    if (call.kind == Call::Kind::get) {
      client.protocol.last_read.erase(name);
      if (answer.answer.value) client.protocol.last_read[name] = *answer.answer.value;
    }
    return trace_return(machine, traced, Outcome::ok, describe_answer(history_.operations()[id]));
  }
  if (answer.outcome == Outcome::fail) {
    history_.fail(id, world_.now());
  } else {
    history_.unknown(id, world_.now());
  }
  trace_return(machine, traced, answer.outcome, answer.why);
  report_.reached("s3: a client moved on to another node");
  client.protocol.node = 1 + client.protocol.node % s3_.nodes;
}

void S3Workload::check() {
  for (const Operation& operation : history_.operations()) {
    if (operation.outcome == Outcome::pending) continue;
    const std::string_view path = path_of(operation);
    if (!path.empty()) report_.reached(path);
  }
  report_.count("s3 operations ok", history_.count(Outcome::ok));
  report_.count("s3 operations failed", history_.count(Outcome::fail));
  report_.count("s3 operations unknown", history_.count(Outcome::unknown));
  const HistoryVerdict verdict = check_objects(history_);
  report_.count("s3 objects checked", verdict.keys);
  report_.count("s3 objects undecided", verdict.undecided_keys);
  if (verdict.verdict == Verdict::not_linearizable) {
    fail("linearizability", "object", verdict.message);
  }
}

}  // namespace keelson::scenarios
