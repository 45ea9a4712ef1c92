// dqlite_server.cc, three times: a replicated SQL database. A client inserts numbers into a table,
// each once, and counts them: whoever has taken a row must find all that were acknowledged.
#include <fmt/format.h>

#include <optional>
#include <string>

#include "scenarios/examples/guests/linux/dqlite_client.h"
#include "scenarios/examples/guests/linux/scenarios.h"
#include "scenarios/examples/guests/linux/servers.h"
#include "sim/posix/addresses.h"

namespace keelson::linux_guests {

namespace {

using namespace std::chrono_literals;
using End = DqliteClient::End;

struct RowsStory {
  std::size_t acknowledged = 0;
  std::size_t unknown = 0;            // Inserts that nobody knows of.
  std::size_t counts = 0;             // How often the rows were counted.
  std::optional<std::size_t> leader;  // Who has answered last.
};

std::string address_of(std::size_t server) {
  return number_of(server) + ":9001";
}

class SqlClient {
 public:
  SqlClient(Env& env, RunContext& context, RowsStory& story)
      : env_(env), context_(context), story_(story) {}

  void run() {
    while (!found()) env_.scheduler.sleep_for(50ms);
    for (std::uint64_t number = 1;; env_.scheduler.sleep_for(20ms)) {
      if (!client_ && !connect()) continue;
      const End end =
          client_->execute(fmt::format("INSERT INTO numbers VALUES ({})", number), deadline());
      if (end == End::done) ++story_.acknowledged;
      if (end == End::refused) refusal_ = client_->refusal();
      if (end == End::unknown) ++story_.unknown;
      if (end != End::refused) ++number;
      if (end == End::done && count(Leader::proven)) continue;
      client_.reset();
    }
  }

 private:
  enum class Leader : std::uint8_t { claimed, proven };

  Deadline deadline() const { return Deadline::in(env_.clock, kPatience); }

  // The first server is a cluster of one, and takes the others in.
  bool found() {
    auto first = DqliteClient::connect(env_, host_of(0) + ":9001", deadline());
    if (!first) return false;
    for (std::size_t server = 1; server < kServers; ++server) {
      if ((*first)->add(server + 1, address_of(server), deadline()) != End::done) return false;
    }
    client_ = *std::move(first);
    return client_->open("db", deadline()) == End::done &&
           client_->execute("CREATE TABLE IF NOT EXISTS numbers (n INTEGER PRIMARY KEY)",
                            deadline()) == End::done;
  }

  // To the next server that is the leader: others open no database.
  bool connect() {
    server_ = (server_ + 1) % kServers;
    auto next = DqliteClient::connect(env_, host_of(server_) + ":9001", deadline());
    if (!next || (*next)->open("db", deadline()) != End::done) return false;
    client_ = *std::move(next);
    return count(Leader::claimed);
  }

  // False: nobody answered. Who only claims to lead may have been deposed, and dqlite lets it
  // answer with the rows of its time; who has just taken a row was not.
  bool count(Leader leader) {
    const std::size_t least = story_.acknowledged;
    const auto rows = client_->number_of("SELECT count(*) FROM numbers", deadline());
    if (!rows) {
      client_.reset();
      return false;
    }
    story_.leader = server_;
    ++story_.counts;
    const auto found = static_cast<std::size_t>(*rows);
    const bool lacks_rows = found < least;
    if (lacks_rows && leader == Leader::claimed) {
      context_.report.reached("dqlite: a deposed leader answered with old rows");
    }
    if ((lacks_rows && leader == Leader::proven) || found > story_.acknowledged + story_.unknown) {
      context_.fail("rows", "not those that were acknowledged",
                    fmt::format("{} rows, of {} acknowledged and {} unknown; {}", found, least,
                                story_.unknown, refusal_));
    }
    return true;
  }

  Env& env_;
  RunContext& context_;
  RowsStory& story_;
  std::unique_ptr<DqliteClient> client_;
  std::size_t server_ = 0;
  std::string refusal_ = "nothing was refused";
};

void run_dqlite(RunContext& context) {
  static posix::Program program(posix::beside_this_program("libdqlite-server.so"));
  RowsStory story;
  Servers servers(context, program, [](std::size_t server) {
    return std::vector<std::string>{"server", std::to_string(server + 1), address_of(server)};
  });
  context.world.add_machine("client").start(
      [&](Env& env) { SqlClient(env, context, story).run(); });
  const auto takes_rows = [&](std::size_t more) {
    const std::size_t wanted = story.acknowledged + more, counts = story.counts + 1;
    if (context.run_until([&] { return story.acknowledged >= wanted && story.counts >= counts; },
                          context.world.now() + kProgressTime)) {
      return;
    }
    context.fail("progress", "a healthy cluster takes no rows");
  };
  takes_rows(1);
  servers.disturb([&] { return story.leader; });
  takes_rows(20);
  scenarios::stop_machines(context.world);
}

}  // namespace

scenarios::Scenario dqlite() {
  return {.name = "dqlite",
          .promise =
              "A read returns every row that was acknowledged before, and no row that was never "
              "inserted.",
          .must_reach = {},
          .run = run_dqlite};
}

}  // namespace keelson::linux_guests
