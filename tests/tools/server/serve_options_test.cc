#include "tools/server/serve_options.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <fstream>

#include "tests/net/temporary_directory.h"

namespace keelson::server {
namespace {

Result<NodeConfig> config_of(std::vector<std::string> flags) {
  flags.insert(flags.end(), {"--node-id=n2", "--cluster-id=c", "--data-dir=d", "--bootstrap"});
  ServeOptions options;
  cli::Program program("keelson serve", "");
  add_serve_flags(program, options);
  EXPECT_TRUE(program.parse_quietly(flags));
  return to_config(options);
}

// Returns how n2 takes part in its cluster with these flags, or why it refuses them.
std::string part_in_cluster(const std::vector<std::string>& flags) {
  const auto config = config_of(flags);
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

// These are the values of 0.12.0. With any other, an upgraded node would be cut off from its peers.
TEST(ServeOptionsTest, ASecretIsBytesAndOnlyUtf16IsRefused) {
  using namespace std::string_literals;
  const std::string secret(32, 's');
  const std::string signature = "\xEF\xBB\xBF";
  const std::pair<std::string, std::string> kFilesAndValues[] = {
      {secret, secret},
      {secret + "\n", secret},
      {" \t" + secret + "\r\n\r\n", secret},
      {signature + secret + "\r\n", secret},
      {signature + signature + secret, signature + secret},
      {secret + "\r\n---\r\n" + secret + "2\r\n", secret},
      {secret + "\r" + secret + "\r", secret + "\r" + secret},
      {"\xE9\xFF" + secret + "\xC3\n", "\xE9\xFF" + secret + "\xC3"},
      {"s\0"s + secret + "\0"s, "s\0"s + secret + "\0"s},
      {"\xFF\xFE" + secret, ""},
      {"\xFE\xFF" + secret, ""}};
  const TemporaryDirectory folder;
  const std::string path = folder / "secret";
  for (const auto& [flag, field] : {std::pair("--peer-secret-file"s, &NodeConfig::peer_secret),
                                    {"--admin-token-file"s, &NodeConfig::admin_token}}) {
    for (const auto& [bytes, value] : kFilesAndValues) {
      std::ofstream(path) << bytes;
      const auto config = config_of({"--peers=n2=localhost:3", flag, path});
      EXPECT_EQ(config ? (*config).*field : config.error().message,
                !value.empty() ? value
                               : fmt::format("{}: {}: the file begins like UTF-16; convert it with "
                                             "`iconv -f UTF-16 -t UTF-8 < OLD > NEW`",
                                             flag, path));
    }
  }
  const std::string lines = secret + "\r\n" + secret;
  std::ofstream(path) << lines << "\r\n";
  EXPECT_EQ(config_of({"--peers=n2=localhost:3", "--peer-secret-file", path})->peer_secret, lines);
  // Text around the blocks of a PEM file may be in any encoding.
  const std::string pem = "friendlyName: caf\xE9\r\n-----BEGIN\r\n";
  std::ofstream(path) << signature << pem;
  const auto tls = read_tls({path, "--tls-cert"}, {path, "--tls-key"});
  EXPECT_EQ(tls->certificate, pem);
  EXPECT_EQ(tls->key, pem);
}

}  // namespace
}  // namespace keelson::server
