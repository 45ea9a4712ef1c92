// S3 clients: puts, conditional puts, gets and deletes of a few objects through any node, moving on
// to another node when an answer is bad. What they asked and were told goes into a history, which
// must be linearizable object by object.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/runtime/env.h"
#include "scenarios/base/history.h"
#include "scenarios/base/report.h"
#include "scenarios/clients/s3_client.h"
#include "scenarios/node/workloads/staged_workload.h"
#include "sim/choices.h"
#include "sim/world.h"

namespace keelson::scenarios {

struct S3WorkloadOptions {
  std::size_t nodes = 3;
  std::size_t clients = 3;
  std::vector<std::string> buckets{"bucket-a"};
  std::size_t keys_a_bucket = 2;
  bool only_writes = false;  // Plain puts, for benchmarks.
  sim::Duration interval = std::chrono::milliseconds(40);  // Half to one and a half of it.
  sim::Duration patience = std::chrono::milliseconds(1500);
  std::size_t value_bytes_most = 200;
  std::uint32_t bad_manners_per_thousand = 30;
  std::optional<S3Keys> keys;
};

// A client with a kept connection for each node and bucket.
struct S3ObjectClient {
  S3ObjectClient(Env&, sim::Machine& its_machine, sim::ChoiceStream& chance, std::size_t nodes)
      : machine(its_machine), node(1 + chance.choose(nodes)) {}

  sim::Machine& machine;
  std::size_t node;
  std::map<std::pair<std::size_t, std::string>, std::unique_ptr<S3Client>> connections = {};
  std::map<std::string, Bytes> last_read = {};  // By key.
};

class S3Workload : public StagedWorkload<S3ObjectClient> {
 public:
  // Adds client machines c1, c2, ... to the world. References outlive it.
  S3Workload(sim::World& world, const S3WorkloadOptions& options, Report& report);

  // The n-th object of each bucket.
  static std::string key(std::size_t number);

  using StagedWorkload::machines;

  // Judges the whole history.
  void check() override;
  const History& history() const { return history_; }

 private:
  // Creates the buckets.
  bool set_up(Client& client) override;
  void work(Client& client) override;
  bool look_at_all(Client&) override { return true; }
  Call draw_call(Client& client, const std::string& key);

  const S3WorkloadOptions s3_;
  History history_;
  std::uint64_t next_value_ = 1;
};

}  // namespace keelson::scenarios
