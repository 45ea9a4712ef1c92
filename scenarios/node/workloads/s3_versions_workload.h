// Clients of one bucket that keeps versions: they upload, delete, remove versions, restore old
// ones, read and list, while one of them switches versioning on and off. Octets that nobody refers
// to are collected meanwhile. version_history.h judges what they were told.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/runtime/env.h"
#include "scenarios/base/report.h"
#include "scenarios/node/clients/s3_session.h"
#include "scenarios/node/oracles/version_history.h"
#include "scenarios/node/workloads/staged_workload.h"
#include "sim/choices.h"
#include "sim/world.h"

namespace keelson::scenarios {

struct S3VersionsClient : S3Session {
  S3VersionsClient(Env& its_env, sim::Machine& its_machine, sim::ChoiceStream& its_chance,
                   std::size_t)
      : S3Session{its_env, its_machine}, chance(its_chance) {}

  sim::ChoiceStream& chance;
};

class S3VersionsWorkload : public StagedWorkload<S3VersionsClient> {
 public:
  static constexpr const char* kBucket = "versions";

  // Adds client machines v1, v2, ... to the world. References outlive it.
  S3VersionsWorkload(sim::World& world, Report& report);

  void check() override {}  // Every answer was judged when it came.

 private:
  using Protocol = S3VersionsClient;

  bool set_up(Client& client) override;
  void work(Client& client) override;
  bool look_at_all(Client& client) override;

  S3Told ask(Protocol& client, const HttpRequest& request);
  void judge(const VersionHistory::Verdict& verdict);
  std::string draw_key(Protocol& client);

  void switch_versions(Protocol& client, bool on);
  void put(Protocol& client);
  void remove(Protocol& client);
  void restore(Protocol& client);
  void remove_version(Protocol& client);
  void remove_version(Protocol& client, const std::string& key, const std::string& id);
  bool read(Protocol& client, const std::string& key, const std::string& id);
  std::optional<std::vector<SeenVersion>> list(Protocol& client, std::size_t limit);

  // The version that a write has made, as its answer names it.
  void has_written(std::size_t write, const S3Told& told, VersionHistory::Moment since);

  VersionHistory history_;
  std::uint64_t next_body_ = 1;
  bool is_on_ = false;
};

}  // namespace keelson::scenarios
