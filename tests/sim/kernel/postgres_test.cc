// Debian's PostgreSQL in a storm: what it has committed is never undone. Its own initdb makes the
// database, on a simulated machine too.
#include <fmt/format.h>
#include <glob.h>

#include <charconv>

#include "core/runtime/env.h"
#include "sim/disk/sim_disk.h"
#include "sim/kernel/program.h"
#include "tests/sim/kernel/storm.h"

namespace keelson::packaged {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;
using namespace std::string_view_literals;

constexpr std::string_view kReady = "Z\0\0\0\5I"sv;

std::string postgres_program(const std::string& name) {
  const std::string pattern = "/usr/lib/postgresql/*/bin/" + name;
  glob_t found = {};
  EXPECT_EQ(glob(pattern.c_str(), GLOB_NOCHECK, nullptr, &found), 0);
  std::string path = found.gl_pathv[0];
  globfree(&found);
  return path;
}

// The content of a disk with a new database.
sim::DiskContent make_database() {
  SmallWorld small(1);
  small.start(small.n1, {.path = postgres_program("initdb"),
                         .arguments = {"-D", "/srv/data", "--auth=trust", "-U", "postgres", "-N"},
                         .user = "postgres"});
  small.run_for(60s);
  EXPECT_TRUE(small.exits.size() == 1 && small.exits.back().status == 0) << small.output;
  sim::DiskContent content = small.n1.disk().visible_content();
  content.files["srv/hba"] = "host all all 0.0.0.0/0 trust\n";
  return content;
}

Program postgres() {
  return {.path = postgres_program("postgres"),
          .arguments = {"-D", "/srv/data", "-c", "listen_addresses=10.0.0.1", "-c",
                        "unix_socket_directories=", "-c", "hba_file=/srv/hba", "-c",
                        "shared_buffers=1MB"},
          .user = "postgres"};
}

std::string number(std::size_t value) {
  std::string octets;
  for (int shift = 24; shift >= 0; shift -= 8) octets += static_cast<char>(value >> shift & 0xff);
  return octets;
}

std::optional<std::string> query(Conversation& conversation, const std::string& text) {
  return conversation.ask("Q" + number(text.size() + 5) + text + '\0', kReady);
}

struct Commits {
  int answers = 0;
  int undone = 0;
};

// Adds one to a number again and again.
void add(Env& env, Commits& seen) {
  const std::string who = number(196608) + "user\0postgres\0database\0postgres\0\0"s;
  int last = 0;
  while (true) {
    Conversation conversation(env, "n1:5432");
    if (conversation.ask(number(who.size() + 4) + who, kReady)) {
      (void)query(conversation,
                  "CREATE TABLE IF NOT EXISTS sums(sum int);"
                  "INSERT INTO sums SELECT 0 WHERE NOT EXISTS (SELECT 1 FROM sums)");
    }
    while (const auto answer = query(conversation, "UPDATE sums SET sum = sum + 1 RETURNING sum")) {
      // A row begins with D, its length, the number of columns, and the length of the first.
      const std::size_t row = answer->find("D\0\0\0"sv);
      if (row == std::string::npos) break;
      int sum = 0;
      std::from_chars(answer->data() + row + 11, answer->data() + answer->size(), sum);
      ++seen.answers;
      if (sum <= last) ++seen.undone;
      last = sum;
      env.scheduler.sleep_for(50ms);
    }
    env.scheduler.sleep_for(100ms);
  }
}

class PostgresTest : public PackagedTest {};

TEST_F(PostgresTest, KeepsWhatItHasCommitted) {
  const sim::DiskContent database = make_database();
  expect_one_digest(1, [&](SmallWorld& small) {
    small.n1.disk().fill(database);
    Commits seen;
    small.start(small.n1, postgres());
    small.n2.start([&](Env& env) { add(env, seen); });
    small.run_for(2s);
    let_it_storm(small, {&small.n1}, 8s);
    EXPECT_GT(seen.answers, 50);
    EXPECT_EQ(seen.undone, 0);
    EXPECT_TRUE(small.exits.empty()) << small.exits.back().why << small.output;
  });
}

}  // namespace
}  // namespace keelson::packaged
