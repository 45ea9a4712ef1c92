// A client stores objects, items and messages, and deletes them all. The disks must have most of
// that room back soon, although unfinished uploads are kept for ever, and nobody orders a snapshot.
// In one of the two scenarios the client goes on until the disks are full, and something else may
// take the rest of them. Then small writes must succeed again, too.
#include "scenarios/node/storms/deleted_space.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/node/clients/dynamodb_client.h"
#include "scenarios/node/clients/sqs_client.h"
#include "scenarios/node/storms/storm.h"
#include "scenarios/protocols/http/http_client.h"
#include "scenarios/stage/words.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::size_t kPuts = 500;
constexpr std::size_t kPutsMost = 3000;    // To fill disks.
constexpr std::uint64_t kRoom = 20 << 20;  // Of each disk that is to be full.
// As in production, a quarter of it has room for what a collector removes at once.
constexpr std::uint64_t kReserve = 12 << 20;
constexpr Duration kFillBound = seconds(120);
constexpr Duration kDeleteBound = seconds(60);
constexpr Duration kSpaceBound = seconds(60);

// No unfinished upload is ever given up: what is deleted must not wait for that.
void short_logs(NodeConfig& config) {
  config.disk_reserve_bytes = kReserve;
  config.wal_segment_bytes = 64 << 10;
  config.wal_bytes_max = 256 << 10;
  config.log_bytes_max = 128 << 10;
  config.state_unsaved_bytes_limit = 32 << 10;
  config.state_wal_bytes_limit = 64 << 10;
  config.body_bytes_least = 4 << 10;
  config.s3_chunk_bytes = 8 << 10;
  config.snapshot_chunk_bytes = 32 << 10;  // A follower needs one in time.
  config.s3_collect_interval = seconds(1);
  config.s3_collect_grace = std::chrono::hours(1'000'000);
  config.dynamodb_upkeep_interval = seconds(1);
}

class DeletedSpace {
 public:
  DeletedSpace(RunContext& context, bool fills_disks)
      : context_(context),
        fills_disks_(fills_disks),
        chance_(context.choices.stream("deleted_space/story")),
        storm_(context, {.nodes = 3,
                         .profile = {},
                         .probe_interval = milliseconds(500),
                         .s3_clients = 1,
                         .s3_interval = milliseconds(500),
                         .plan = FaultPlan{},
                         .adjust = short_logs}),
        client_(context.world.add_machine("filler")) {}

  void run() {
    if (!storm_.set_up()) return;
    storm_.nemesis().start();
    client_.start([this](Env& env) { work(env); });
    const bool has_held = fill_up() && delete_all() && demand_space() && demand_write();
    client_.kill();
    if (!has_held || context_.report.failed()) return;
    storm_.heal();
    storm_.demand_progress();
    if (!context_.report.failed()) storm_.check();
  }

 private:
  enum class Phase { set_up, fill, is_filled, remove, is_done, write, has_written };

  // --- the story ---

  bool fill_up() {
    if (!reach(Phase::fill, kFillBound, "no bucket, table and queue were made")) return false;
    used_before_ = used();
    if (fills_disks_) limit_disks();
    if (!reach(Phase::is_filled, kFillBound, "not everything was stored")) return false;
    used_filled_ = used();
    if (fills_disks_) take_the_rest();
    return context_.run_for(milliseconds(static_cast<std::int64_t>(chance_.choose(2000))));
  }

  void limit_disks() {
    const auto machines = storm_.cluster().machines();
    for (std::size_t i = 0; i < machines.size(); ++i) {
      machines[i]->disk().set_capacity(used_before_[i] + kRoom);
    }
  }

  // A log file, a backup, somebody else's data.
  void take_the_rest() {
    context_.report.reached("deleted space: a full disk refused a write");
    if (chance_.choose(2) == 0) return;
    for (sim::Machine* const machine : storm_.cluster().machines()) machine->disk().leave_free(0);
    context_.report.reached("deleted space: nothing at all was free");
  }

  bool delete_all() {
    phase_ = Phase::remove;
    return reach(Phase::is_done, kDeleteBound, "not everything was deleted");
  }

  bool demand_space() {
    // A leader that takes very few calls drops some of a job's, and each such pass times out.
    const bool drops_calls = storm_.config().peer_calls_max < NodeConfig().peer_calls_max;
    const Duration bound = kSpaceBound * (drops_calls ? 10 : 1);
    if (context_.run_until([this] { return disks_are_emptier(); }, context_.world.now() + bound)) {
      context_.report.reached("deleted space: the disks have it back");
      return true;
    }
    if (context_.report.failed()) return false;
    std::string still_used;
    for (std::size_t i = 0; i < used_filled_.size(); ++i) {
      still_used += fmt::format("; n{} uses {} of the {} bytes that were added", i + 1,
                                more_than_before(i), used_filled_[i] - used_before_[i]);
    }
    context_.fail("free space", "the disks",
                  fmt::format("{} after everything was deleted{}", say(bound), still_used));
    return false;
  }

  bool demand_write() {
    if (fills_disks_) limit_disks();  // What others took is gone, too.
    phase_ = Phase::write;
    return reach(Phase::has_written, kSpaceBound, "no small write succeeded after that");
  }

  bool reach(Phase phase, Duration bound, std::string_view what) {
    return context_.demand(what, what, bound, [&] { return phase_ == phase; });
  }

  std::vector<std::uint64_t> used() {
    std::vector<std::uint64_t> all;
    for (sim::Machine* const machine : storm_.cluster().machines()) {
      // The node takes and releases its reserve by itself, whatever the client stores.
      const sim::FileBytes* const reserve = machine->disk().visible_file("RESERVED");
      all.push_back(machine->disk().used_bytes() - (reserve != nullptr ? reserve->size() : 0));
    }
    return all;
  }
  std::uint64_t more_than_before(std::size_t node) {
    const std::uint64_t now = used()[node];
    return now - std::min(now, used_before_[node]);
  }
  bool disks_are_emptier() {
    for (std::size_t i = 0; i < used_filled_.size(); ++i) {
      if (more_than_before(i) > (used_filled_[i] - used_before_[i]) / 4) return false;
    }
    return true;
  }

  // --- the client ---

  struct Clients {
    HttpClient s3;
    DynamoDbClient dynamodb;
    SqsClient sqs;
  };

  void work(Env& env) {
    Clients clients{HttpClient(env.network, env.scheduler, Cluster::address(1, kS3Port)),
                    DynamoDbClient(env, client_, chance_, 3), SqsClient(env, client_, chance_, 3)};
    insist(env, [&] { return ask(env, clients, "PUT", "/filled") == 200; });
    insist(env, [&] {
      return is_done(clients.dynamodb, "CreateTable",
                     R"({"TableName":"filled","BillingMode":"PAY_PER_REQUEST",)"
                     R"("AttributeDefinitions":[{"AttributeName":"k","AttributeType":"S"}],)"
                     R"("KeySchema":[{"AttributeName":"k","KeyType":"HASH"}]})",
                     "ResourceInUseException");
    });
    insist(env, [&] { return is_done(clients.sqs, "CreateQueue", R"({"QueueName":"filled"})"); });
    phase_ = Phase::fill;
    env.scheduler.sleep_for(milliseconds(10));  // The disks are looked at.
    fill(env, clients);
    phase_ = Phase::is_filled;
    while (phase_ != Phase::remove) env.scheduler.sleep_for(milliseconds(20));
    for (std::size_t i = 0; i < objects_; ++i) {
      insist(env, [&] { return ask(env, clients, "DELETE", object(i)) == 204; });
    }
    insist(env, [&] {
      return is_done(clients.dynamodb, "DeleteTable", R"({"TableName":"filled"})",
                     "ResourceNotFoundException");
    });
    insist(env, [&] {
      return is_done(clients.sqs, "DeleteQueue", R"({"QueueUrl":"http://n1/000000000000/filled"})",
                     "QueueDoesNotExist");
    });
    phase_ = Phase::is_done;
    while (phase_ != Phase::write) env.scheduler.sleep_for(milliseconds(20));
    insist(env, [&] { return ask(env, clients, "PUT", "/filled/small", "x") == 200; });
    phase_ = Phase::has_written;
  }

  // Where disks are to be full, until nothing is taken any more.
  void fill(Env& env, Clients& clients) {
    int refused = 0;
    for (std::size_t i = 0; i < (fills_disks_ ? kPutsMost : kPuts) && refused < 3; ++i) {
      const bool is_taken = put(env, clients, i);
      refused = is_taken || !fills_disks_ ? 0 : refused + 1;
    }
  }

  bool put(Env& env, Clients& clients, std::size_t number) {
    const std::string text(1 + chance_.choose(20'000), 'x');
    switch (chance_.choose(4)) {
      case 0:
        return is_done(clients.dynamodb, "PutItem",
                       fmt::format(R"({{"TableName":"filled","Item":{{"k":{{"S":"{}"}},)"
                                   R"("v":{{"S":"{}"}}}}}})",
                                   number, text));
      case 1:
        return is_done(clients.sqs, "SendMessage",
                       fmt::format(R"({{"QueueUrl":"http://n1/000000000000/filled",)"
                                   R"("MessageBody":"{}"}})",
                                   text));
      default:
        return ask(env, clients, "PUT", object(objects_++), text) == 200;
    }
  }

  static std::string object(std::size_t number) { return fmt::format("/filled/{}", number); }

  // Repeats a refused request, as SDKs do.
  static void insist(Env& env, const std::function<bool()>& attempt) {
    while (!attempt()) env.scheduler.sleep_for(milliseconds(100));
  }

  static int ask(Env& env, Clients& clients, const std::string& method, const std::string& target,
                 const std::string& body = {}) {
    const CallResult result =
        clients.s3.call({.method = method, .target = target, .headers = {}, .body = body},
                        Deadline::in(env.clock, seconds(4)));
    return result.end == CallResult::End::answered ? result.response.status : 0;
  }

  // An error that says that it was done before counts, too.
  static bool is_done(AwsJsonClient& client, std::string_view operation, std::string body,
                      std::string_view done_before = "-") {
    const AwsJsonAnswer answer = client.ask(
        {.operation = operation, .body = std::move(body), .may_repeat = true}, seconds(4));
    return answer.is_done() ||
           (answer.outcome == Outcome::ok && answer.error.find(done_before) != std::string::npos);
  }

  RunContext& context_;
  const bool fills_disks_;
  sim::ChoiceStream& chance_;
  Storm storm_;
  sim::Machine& client_;
  Phase phase_ = Phase::set_up;
  std::size_t objects_ = 0;  // That may be there.
  // Octets on each disk, before the client came and when it had stored everything.
  std::vector<std::uint64_t> used_before_;
  std::vector<std::uint64_t> used_filled_;
};

}  // namespace

Scenario deleted_space() {
  return {.name = "deleted_space",
          .promise =
              "What is deleted gives its space back to all disks soon, and waits "
              "for no snapshot and no unfinished upload.",
          .must_reach = {"deleted space: the disks have it back"},
          .run = [](RunContext& context) { DeletedSpace(context, false).run(); }};
}

Scenario full_disks() {
  return {.name = "full_disks",
          .promise =
              "Whatever frees space can always be written: when everything is deleted from disks "
              "that are full, they have the space back, and small writes succeed again.",
          .must_reach = {"deleted space: a full disk refused a write",
                         "deleted space: nothing at all was free",
                         "deleted space: the disks have it back"},
          .run = [](RunContext& context) { DeletedSpace(context, true).run(); }};
}

}  // namespace keelson::scenarios
