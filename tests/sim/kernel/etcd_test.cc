// Three nodes of Debian's etcd in a storm: a value that was acknowledged, or read, is never
// replaced by an older one.
#include <fmt/format.h>

#include <charconv>

#include "core/runtime/env.h"
#include "sim/kernel/program.h"
#include "sim/network/sim_network.h"
#include "tests/sim/kernel/storm.h"

namespace keelson::packaged {
namespace {

using namespace std::chrono_literals;

Program etcd(std::uint32_t number) {
  const std::string own = fmt::format("http://10.0.0.{}:", number);
  return {.path = "/usr/bin/etcd",
          .arguments = {"--name", fmt::format("n{}", number), "--data-dir", "/var/lib/etcd",
                        "--initial-cluster",
                        "n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,n3=http://10.0.0.3:2380",
                        "--initial-cluster-state", "new", "--listen-peer-urls", own + "2380",
                        "--initial-advertise-peer-urls", own + "2380", "--listen-client-urls",
                        own + "2379", "--advertise-client-urls", own + "2379"}};
}

// An answer of HTTP with a length.
bool is_whole(const std::string& answer) {
  const std::size_t head = answer.find("\r\n\r\n");
  const std::size_t length = answer.find("Content-Length: ");
  if (head == std::string::npos || length == std::string::npos) return false;
  std::size_t size = 0;
  std::from_chars(answer.data() + length + 16, answer.data() + head, size);
  return answer.size() >= head + 4 + size;
}

std::optional<std::string> post(Conversation& conversation, const std::string& path,
                                const std::string& body) {
  return conversation.ask(fmt::format("POST {} HTTP/1.1\r\nHost: x\r\nContent-Length: {}\r\n\r\n{}",
                                      path, body.size(), body),
                          is_whole);
}

struct Versions {
  int answers = 0;
  int undone = 0;
};

// Writes one key again and again, at one node after the other. Each write is a new version of it,
// which etcd counts.
void write_versions(Env& env, Versions& seen) {
  int last = 0;
  for (int turn = 0;; ++turn) {
    Conversation conversation(env, fmt::format("n{}:2379", turn % 3 + 1));
    while (post(conversation, "/v3/kv/put", R"({"key": "Zm9v", "value": "YmFy"})")) {
      const auto found = post(conversation, "/v3/kv/range", R"({"key": "Zm9v"})");
      const std::size_t at = found ? found->find("\"version\":\"") : std::string::npos;
      if (at == std::string::npos) break;
      int version = 0;
      std::from_chars(found->data() + at + 11, found->data() + found->size(), version);
      ++seen.answers;
      if (version <= last) ++seen.undone;
      last = version;
      env.scheduler.sleep_for(50ms);
    }
    env.scheduler.sleep_for(100ms);
  }
}

class EtcdTest : public PackagedTest {};

TEST_F(EtcdTest, KeepsTheLatestVersion) {
  expect_one_digest(1, [](SmallWorld& small) {
    std::vector<sim::Machine*> nodes = {&small.n1, &small.n2, &small.world.add_machine("n3")};
    sim::Machine& client = small.world.add_machine("client");
    for (sim::Machine* const node : nodes) {
      keep_names(*node);
      small.start(*node, etcd(node->index()));
    }
    Versions seen;
    client.start([&](Env& env) { write_versions(env, seen); });
    small.run_for(3s);
    let_it_storm(small, nodes, 8s);
    EXPECT_GT(seen.answers, 50);
    EXPECT_EQ(seen.undone, 0);
    EXPECT_TRUE(small.exits.empty()) << small.exits.back().why << small.output;
  });
}

}  // namespace
}  // namespace keelson::packaged
