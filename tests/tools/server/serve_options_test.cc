#include "tools/server/serve_options.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <fstream>

#include "tests/net/temporary_directory.h"

namespace keelson::server {
namespace {

Result<NodeConfig> config_of(std::vector<std::string> flags, const Bytes& private_secret = {}) {
  flags.insert(flags.end(), {"--node-id=n2", "--cluster-id=c", "--data-dir=d", "--bootstrap"});
  ServeOptions options;
  options.private_peer_secret = private_secret;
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

TEST(ServeOptionsTest, NoDoorIsOpenUnlessAFlagOpensANodeWithoutCredentials) {
  const TemporaryDirectory folder;
  const auto file = [&folder](const std::string& flag, const std::string& text) {
    std::ofstream(folder / flag) << text;
    return fmt::format("--{}={}", flag, folder / flag);
  };
  const std::string key = "\naccess_key = 'a'\nsecret_key = 'b'\n";
  const std::string keys = file("credentials", "[[credential]]" + key);
  const std::string operators = file("admin-credentials", "[[operator]]" + key + "role = 'full'");
  const std::string sessions = "--admin-session-key=" + std::string(128, 'a');
  const std::string token = file("admin-token-file", std::string(16, 't'));
  const std::string shared(16, 's');
  const std::string secret = file("peer-secret-file", shared);
  const std::string own(16, 'o');
  const std::string alone = "--peers=n2=localhost:2";
  const std::string two = "--peers=n1=localhost:1,n2=localhost:2";
  const std::string no_token = "--credentials: the admin API would give all data";
  const std::string no_secret = "--credentials: any user who reaches the peers' port";
  const std::string no_keys = "--credentials: is missing, so anyone who reaches ";
  // The second column begins the refusal, or is the peer secret of a node that starts.
  const std::vector<std::pair<std::vector<std::string>, std::string>> table = {
      {{alone, keys}, no_token},
      {{two, keys, secret}, no_token},
      {{alone, keys, token, "--admin-open-off-loopback"}, "--admin-open-off-loopback: contradicts"},
      {{alone, keys, token}, own},
      {{alone, keys, token, "--peer-plaintext-off-loopback", "--listen=0.0.0.0:1"}, own},
      {{alone, keys, operators, sessions}, own},
      {{alone, keys, token, secret}, shared},
      {{two, keys, token, secret}, shared},
      {{two, keys, token}, no_secret},
      {{two, keys, token, "--peer-plaintext-off-loopback"}, no_secret},
      {{alone, keys, token, "--join=localhost:1"}, no_secret},
      {{alone, "--listen=0.0.0.0:1"}, no_keys + "0.0.0.0:1"},
      {{alone, "--s3-listen=[::]:1"}, no_keys + "[::]:1"},
      {{alone, "--dynamodb-listen=db:1"}, no_keys + "db:1"},
      {{alone, token, "--sqs-listen=10.0.0.1:1"}, no_keys + "10.0.0.1:1"},
      {{two, secret, "--listen=0.0.0.0:1", "--allow-unsigned"}, shared},
      {{two, secret, "--listen=[::1]:1", "--metrics-listen=0.0.0.0:2"}, shared}};
  for (const auto& [flags, expected] : table) {
    const auto config = config_of(flags, own);
    EXPECT_THAT(config ? config->peer_secret : config.error().message,
                testing::StartsWith(expected))
        << testing::PrintToString(flags);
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
