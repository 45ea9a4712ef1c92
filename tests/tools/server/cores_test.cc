// Two siblings on threads of their own. tests/real/cluster/cores_test.py has whole processes.
#include "tools/server/cores.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <deque>
#include <filesystem>
#include <fstream>

#include "core/node/siblings.h"
#include "core/storage/sqlite_vfs.h"
#include "tests/net/temporary_directory.h"
#include "tools/server/real_nodes.h"

namespace keelson::server {
namespace {

using namespace std::chrono_literals;

// No other process uses this host, so its raft port is free.
NodeConfig one_machine() {
  const std::string host = fmt::format("127.77.{}.{}", getpid() / 254 % 256, 1 + getpid() % 254);
  NodeConfig config;
  config.node_id = NodeId(1);
  config.cluster_id = "cores";
  config.cores = 2;
  config.bootstrap = true;
  config.drain_grace = 10ms;
  config.raft_listen = host + ":7000";
  config.peers = {{config.node_id, config.raft_listen}};
  for (Address* const address :
       {&config.s3_listen, &config.dynamodb_listen, &config.sqs_listen, &config.admin_listen}) {
    *address = host + ":0";
  }
  return config;
}

TEST(CoresTest, NoSiblingDrainsAlone) {
  const TemporaryDirectory folder;
  SqliteVfs::allow_threads();
  Cores cores(2);
  std::deque<RealNodes> loops;
  for (const std::size_t core : {0, 1}) {
    ASSERT_TRUE(loops.emplace_back(&cores).add(config_of_core(one_machine(), core),
                                               directory_of_core(folder / "data", core)));
  }
  Env& first = loops[0].env(0);
  first.scheduler.spawn("watchdog", [&first] {
    EXPECT_TRUE(first.stop_requested.wait(Deadline::in(first.clock, 30s)));
    first.stop_requested.set();
  });
  EXPECT_TRUE(run_on_threads(2, [&](std::size_t core) {
    const auto on_started = [&](const std::vector<Node*>&) {
      if (core == 1) loops[1].env(0).stop_requested.set();  // An operator's drain does this.
    };
    return loops[core].run(on_started, [](const std::vector<Node*>&) { return true; });
  }));
}

TEST(CoresTest, AMachineDoesNotStartWithoutACoreThatHasData) {
  const TemporaryDirectory folder;
  std::filesystem::create_directories(folder / "data/core-2");
  EXPECT_TRUE(check_no_core_is_missing(folder / "data", "n1", 1));
  std::ofstream(folder / "data/core-2/IDENTITY") << "n1.2";
  for (const std::size_t cores : {1, 2, 3, 4}) {
    EXPECT_EQ(check_no_core_is_missing(folder / "data", "n1", cores).has_value(), cores >= 3);
  }
}

}  // namespace
}  // namespace keelson::server
