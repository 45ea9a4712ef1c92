// These tests use SQLite and OpenSSL themselves, beside the nodes that they simulate.
// test_neighbours.py runs them.
#include <keelson/cluster.h>
#include <openssl/evp.h>
#include <sqlite3.h>

#include <cstdio>
#include <memory>
#include <string>

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

class OwnDatabase {
 public:
  explicit OwnDatabase(const char* path) { EXPECT_EQ(sqlite3_open(path, &connection_), SQLITE_OK); }
  ~OwnDatabase() { sqlite3_close(connection_); }
  OwnDatabase(const OwnDatabase&) = delete;
  OwnDatabase& operator=(const OwnDatabase&) = delete;

  // Returns the first column of all rows.
  std::string ask(const char* sql) {
    std::string text;
    const auto add = [](void* to, int, char** values, char**) {
      *static_cast<std::string*>(to) += values[0];
      return 0;
    };
    EXPECT_EQ(sqlite3_exec(connection_, sql, add, &text, nullptr), SQLITE_OK) << sql;
    return text;
  }

  bool has_mutex() const { return sqlite3_db_mutex(connection_) != nullptr; }

 private:
  sqlite3* connection_ = nullptr;
};

ClusterOptions short_storm() {
  return {.faults = {.span = 500ms, .actions_most = 0, .bad_conditions = false}};
}

KEELSON_TEST(OwnSqlite, InMemoryOutlivesTheNodes) {
  ClusterStorm storm(context, short_storm());
  storm.add_client([&](ClusterClient& client) {
    OwnDatabase journal(":memory:");
    journal.ask("CREATE TABLE journal(id UNIQUE)");
    for (const char* const fault : {"kill n1 for 50ms", "kill n2 for 50ms", "kill n3 for 50ms"}) {
      storm.strike(fault);
      client.sleep_for(100ms);
      journal.ask("INSERT INTO journal VALUES(hex(randomblob(16)))");
    }
    EXPECT_EQ(journal.ask("SELECT count(*) FROM journal"), "3");
    std::printf("drew %s\n", journal.ask("SELECT id FROM journal").c_str());
  });
  storm.run();
}

KEELSON_TEST(OwnSqlite, KeepsItsSettings) {
  ClusterStorm storm(context, short_storm());
  storm.add_client([](ClusterClient&) {
    EXPECT_STREQ(sqlite3_vfs_find(nullptr)->zName, "unix");
    const OwnDatabase own(":memory:");
    EXPECT_TRUE(own.has_mutex());
    EXPECT_GT(sqlite3_memory_used(), 0);
  });
  storm.run();
}

// The test has set SQLite up before any node has.
KEELSON_TEST(OwnSqlite, KeepsItsDefaultVfs) {
  ASSERT_EQ(sqlite3_vfs_register(sqlite3_vfs_find("unix-none"), /*makeDflt=*/1), SQLITE_OK);
  ClusterStorm storm(context, short_storm());
  storm.add_invariant("the default VFS",
                      [] { return std::string(sqlite3_vfs_find(nullptr)->zName) == "unix-none"; });
  storm.add_client([](ClusterClient& client) { client.sleep_for(100ms); });
  storm.run();
}

KEELSON_TEST(OwnSqlite, OpensAFile) {
  ClusterStorm storm(context, short_storm());
  storm.add_client([](ClusterClient&) { OwnDatabase("mine.db").ask("SELECT 1"); });
  storm.run();
}

KEELSON_TEST(OwnSqlite, ReadsTheClock) {
  ClusterStorm storm(context, short_storm());
  storm.add_invariant("time",
                      [] { return !OwnDatabase(":memory:").ask("SELECT CURRENT_TIME").empty(); });
  storm.run();
}

KEELSON_TEST(OwnSqlite, GetsTheClockOfItsClient) {
  ClusterStorm storm(context, short_storm());
  storm.add_client([](ClusterClient& client) {
    EXPECT_EQ(OwnDatabase(":memory:").ask("SELECT unixepoch()"),
              std::to_string(client.clock().wall_ms() / 1000));
  });
  storm.run();
}

// Its TearDown() is the process's first own use of both libraries.
struct AfterNodes : testing::Test {
  void TearDown() override {
    OwnDatabase results("results.db");
    EXPECT_EQ(results.ask("SELECT name FROM sqlite_master WHERE name != 'runs'"), "");
    results.ask("CREATE TABLE IF NOT EXISTS runs(at DEFAULT CURRENT_TIMESTAMP)");
    results.ask("INSERT INTO runs DEFAULT VALUES");
    const std::unique_ptr<EVP_MD, decltype(&EVP_MD_free)> hash(
        EVP_MD_fetch(nullptr, "SHA256", nullptr), EVP_MD_free);
    std::printf("OpenSSL %s SHA256\n", hash ? "has" : "lacks");
    std::fflush(stdout);
  }
};

// Peers that have a secret seal their frames with OpenSSL.
KEELSON_TEST_F(AfterNodes, UsesTheLibraries) {
  ClusterOptions options = short_storm();
  options.configure = [](NodeConfig& config) { config.peer_secret = "the secret of this test"; };
  ClusterStorm storm(context, options);
  storm.add_client([](ClusterClient& client) { client.sleep_for(100ms); });
  storm.run();
}

}  // namespace
}  // namespace keelson::scenarios
