#include "tools/server/admin_options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "core/node/node_config.h"
#include "tests/net/temporary_directory.h"

namespace keelson::server {
namespace {

// Clients are served at the one address in any case. The console is there only for people who may
// change the cluster.
TEST(AdminOptionsTest, TheConsoleIsAtTheSharedAddressWhereNobodyElseReachesIt) {
  const TemporaryDirectory folder;
  const std::string token = folder / "token";
  std::ofstream(token) << "a token of sixteen octets";
  const std::string operators = folder / "operators";
  std::ofstream(operators)
      << "[[operator]]\naccess_key = \"a\"\nsecret_key = \"b\"\nrole = \"full\"\n";
  AdminOptions none;
  AdminOptions with_token;
  with_token.token_file.path = token;
  AdminOptions open;
  open.open_off_loopback = true;
  AdminOptions with_operators;
  with_operators.credentials_file.path = operators;
  with_operators.session_key = std::string(128, 'a');
  AdminOptions behind_proxy = with_operators;
  behind_proxy.plaintext_off_loopback = true;
  const struct {
    const AdminOptions& options;
    const char* address;
    const char* refusal;  // Nothing: the console is there.
  } kTable[] = {
      {none, "127.0.0.1:4566", nullptr},
      {none, "[::1]:4566", nullptr},
      {none, "0.0.0.0:4566", "give --admin-token-file or --admin-credentials"},
      {none, "keelson-1:4566", "anyone who reaches it could change the cluster"},
      {with_token, "0.0.0.0:4566", nullptr},
      {open, "0.0.0.0:4566", nullptr},
      {with_operators, "127.0.0.1:4566", nullptr},
      {with_operators, "0.0.0.0:4566", "in plain text: give --tls-cert"},
      {behind_proxy, "0.0.0.0:4566", nullptr},
  };
  for (const auto& row : kTable) {
    NodeConfig config;
    config.admin_listen = "127.0.0.1:8080";
    config.shared_listen = row.address;
    ASSERT_TRUE(read_admin_options(row.options, config));
    if (row.refusal == nullptr) {
      EXPECT_EQ(config.shared_console_refusal, "") << row.address;
    } else {
      EXPECT_THAT(config.shared_console_refusal, testing::HasSubstr(row.refusal)) << row.address;
    }
  }
}

}  // namespace
}  // namespace keelson::server
