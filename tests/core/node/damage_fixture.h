// A cluster whose disks a test damages while it is stopped, and an operator who follows the
// runbook.
#pragma once

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/recovery/plan.h"
#include "core/recovery/recovery.h"
#include "core/repair/state_replacement.h"
#include "core/s3/store/bucket_keys.h"
#include "tests/core/node/damaged_cluster.h"
#include "tests/core/node/good_copies.h"

namespace keelson::scenarios {

class DamageBench {
 public:
  static constexpr const char* kLost = "no replica has a good copy";
  static constexpr const char* kDatabase = "state/state.db";
  static constexpr std::size_t kPage = 4096;

  explicit DamageBench(std::size_t nodes, std::uint64_t seed = 1, std::size_t groups = 1)
      : DamageBench(config(nodes, groups), seed) {}
  explicit DamageBench(const NodeConfig& own, std::uint64_t seed = 1)
      : choices(seed), cluster(context, own, /*restarts=*/true) {}
  ~DamageBench() { EXPECT_FALSE(report.failed()) << report.failure()->message; }
  DamageBench(const DamageBench&) = delete;
  DamageBench& operator=(const DamageBench&) = delete;

  static NodeConfig config(std::size_t nodes, std::size_t groups = 1) {
    NodeConfig config = scenario_config(nodes, groups);
    config.body_bytes_least = 1000;
    config.s3_inline_bytes_max = 500;
    config.wal_segment_bytes = 8 << 10;
    config.scrub_interval = std::chrono::milliseconds(500);
    return config;
  }

  std::size_t size() { return cluster.nodes().size(); }
  Bytes content(std::size_t node, const std::string& path) {
    return cluster.disk(node).read_visible(path).value_or(Bytes());
  }
  void put_many(const std::string& prefix, int count, std::size_t bytes) {
    for (int i = 0; i < count; ++i) cluster.put(fmt::format("{}-{:02}", prefix, i), bytes);
  }
  // The second round makes the -wal file begin anew, so rows are read from the database file.
  void settle() {
    cluster.compact();
    cluster.put("the-last", 100);
    cluster.compact();
  }
  void stop() {
    world.run_for(std::chrono::milliseconds(300));
    for (sim::Machine* const machine : cluster.nodes().machines()) {
      if (machine->is_running()) machine->crash();
    }
  }

  // Returns the offset of a page of the database that has these bytes. 13 is a leaf of a table.
  std::uint64_t page_with(std::size_t node, BytesView bytes, char kind = 13) {
    const Bytes file = content(node, kDatabase);
    for (auto at = file.rfind(bytes); at != Bytes::npos; at = file.rfind(bytes, at - 1)) {
      if (file[at / kPage * kPage] == kind) return at / kPage * kPage;
    }
    ADD_FAILURE() << "no page has these bytes";
    return 0;
  }
  GoodCopies::Place place_of(std::size_t node, const std::string& object, const char* files) {
    return GoodCopies(cluster.disk(node)).of(cluster.objects().at(object), files).at(0);
  }
  void erase(std::size_t node, const std::string& path, std::uint64_t at, std::uint64_t bytes) {
    EXPECT_TRUE(cluster.disk(node).harm_at(sim::HarmKind::zeroed_sector, path, at, bytes));
  }

  // A gap is a known loss, and needs no repair.
  static bool has_disk_problem(Node& node) {
    return node.disk_problems().size() > (node.recovery().losses().problem().empty() ? 0U : 1U);
  }
  bool is_well() {
    if (!cluster.is_whole()) return false;
    for (std::size_t number = 1; number <= size(); ++number) {
      Node& node = *cluster.nodes().node(number);
      if (!node.state_replacement().problem().empty() || has_disk_problem(node)) return false;
    }
    return true;
  }
  // Starts the nodes. Returns true once all have been well for two passes of the scrub.
  bool heals(int steps = 30) {
    for (int calm = 0; steps > 0 || calm > 0; --steps) {
      cluster.nodes().start();
      world.run_for(std::chrono::milliseconds(300));
      calm = is_well() ? calm + 1 : 0;
      if (calm == 5) return true;
    }
    return false;
  }
  bool heals_by_recovery() {
    for (int tries = 0; tries < 4; ++tries) {
      cluster.recover(1, {}, listed);
      if (heals(6)) return true;
    }
    return false;
  }
  // Runs the recovery that `keelsonctl recover` prints, if any. Returns true if there was one.
  bool follow_advice() {
    recovery::Plan advice;
    cluster.on(1, [&](Env&, Node& node) {
      advice = recovery::plan(node.recovery().survey(Deadline::never()));
    });
    if (!advice.groups.empty()) cluster.recover(1, advice.silent, listed);
    return !advice.groups.empty();
  }

  std::set<std::string> all_objects() const {
    std::set<std::string> names;
    for (const auto& [name, body] : cluster.objects()) names.insert(name);
    return names;
  }
  int status_of(const std::string& object) {
    return cluster.ask({.target = "/data/" + object}).status;
  }
  bool is_listed(const std::string& object) const {
    const Bytes key = api::s3::object_record_key(DamagedCluster::kBucket, object);
    return std::ranges::any_of(listed, [&](const auto& range) { return range.contains(key); });
  }
  Bytes overview() { return cluster.ask({.target = "/admin/api/v1/overview"}, kAdminPort).body; }

  sim::Choices choices;
  sim::World world{choices};
  Report report;
  RunContext context{world, choices, report};
  DamagedCluster cluster;
  std::vector<kv::KeyRange> listed;  // Recoveries have listed these as lost.
};

}  // namespace keelson::scenarios
