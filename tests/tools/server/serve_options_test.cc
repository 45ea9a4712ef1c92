#include "tools/server/serve_options.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

namespace keelson::server {
namespace {

// Returns how n2 takes part in its cluster with these flags, or why it refuses them.
std::string part_in_cluster(std::vector<std::string> flags) {
  flags.insert(flags.end(), {"--node-id=n2", "--cluster-id=c", "--data-dir=d", "--bootstrap"});
  ServeOptions options;
  cli::Program program("keelson serve", "");
  add_serve_flags(program, options);
  EXPECT_TRUE(program.parse_quietly(flags));
  const auto config = to_config(options);
  if (!config) return config.error().message;
  return fmt::format("{}{}{}", config->peers.at(NodeId(2)), config->bootstrap ? " bootstraps" : "",
                     config->asks_for_admission ? " asks" : "");
}

TEST(ServeOptionsTest, ANodeBootstrapsOnlyAsOneOfItsPeersAndWithoutJoin) {
  const std::string join = "--join=localhost:1";
  const std::string advertise = "--advertise=localhost:2";
  const std::vector<std::pair<std::vector<std::string>, std::string>> table = {
      {{"--peers=n2=localhost:3"}, "localhost:3 bootstraps"},
      {{"--peers=n2=localhost:3", advertise}, "localhost:2 bootstraps asks"},
      {{"--peers=n2=localhost:3", join}, "localhost:3 asks"},
      {{"--peers=n3=localhost:3", advertise}, "localhost:2 asks"},
      {{join, advertise}, "localhost:2 asks"},
      {{join, "--raft-listen=localhost:4"}, "localhost:4 asks"},
      {{}, "--peers: is required unless --join is given"},
      {{"--peers=n3=localhost:3"}, "--peers: does not name this node"},
      {{join}, "--advertise: is required with --join"},
      {{join, "--raft-listen=0.0.0.0:4"}, "--raft-listen: peers cannot dial 0.0.0.0:4"},
      {{"--join=nowhere", advertise}, "join: "},
      {{"--join=10.0.0.1:1", advertise}, "join: 10.0.0.1:1 is not on loopback"}};
  for (const auto& [flags, expected] : table) {
    EXPECT_THAT(part_in_cluster(flags), testing::StartsWith(expected));
  }
}

}  // namespace
}  // namespace keelson::server
