// The parts in which no majority can judge a wrong clock. Ages count by the true date.
//
// In slow_start, all machines are off for days, and one starts with a wrong clock while the clock
// that would outvote it is still off. In lone_clock, the clock of the only machine steps.
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "core/date/doubts.h"
#include "core/http/date.h"
#include "scenarios/base/faults/calendar.h"
#include "scenarios/node/storms/built_in_script.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

// Writes data that must outlive a wrong date, and sets the clocks.
class Caretaker : public DrawnEpisode {
 protected:
  Caretaker(StormDraft& draft, const std::string& name) : DrawnEpisode(draft, name) {
    storm_.keep_all_nodes();
  }

  static constexpr Duration kBound = std::chrono::seconds(40);
  static constexpr Duration kPause = std::chrono::milliseconds(100);
  static constexpr const char* kName = "keepsakes";  // The queue and a bucket have it.

  // The node has acknowledged these. Each is to be kept for at least three days.
  struct Keepsakes {
    std::set<std::string> messages;
    std::set<std::string> objects;
    std::set<std::string> locked;  // Each is a path with its version.
  };

  static void set_up(ClusterClient& client) {
    client.until_done([&] { return client.create_queue(kName, {{"VisibilityTimeout", "0"}}); });
    for (const char* const bucket : {kName, "heirlooms"})
      client.until_done([&] { return client.create_bucket(bucket); });
    const std::pair<const char*, const char*> settings[] = {
        {"/keepsakes?lifecycle",
         "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Expiration><Days>3</Days>"
         "</Expiration></Rule></LifecycleConfiguration>"},
        {"/heirlooms?versioning",
         "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"},
        {"/heirlooms?object-lock",
         "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>"
         "<DefaultRetention><Mode>COMPLIANCE</Mode><Days>3</Days></DefaultRetention></Rule>"
         "</ObjectLockConfiguration>"}};
    for (const auto& [target, body] : settings) {
      while (client.s3({.method = "PUT", .target = target, .body = body}).status != 200)
        client.sleep_for(kPause);
    }
  }

  // Returns true if all three were acknowledged.
  static bool write_keepsakes(ClusterClient& client, const std::string& name, Keepsakes& kept) {
    const bool is_sent = client.send_message(kName, name).is_done();
    if (is_sent) kept.messages.insert(name);
    const bool is_put = client.put_object(kName, name, name).is_done();
    if (is_put) kept.objects.insert(name);
    const std::string path = "/heirlooms/" + name;
    const S3Reply locked = client.s3({.method = "PUT", .target = path});
    const std::string* const version = locked.response.header("x-amz-version-id");
    if (locked.status != 200 || version == nullptr) return false;
    kept.locked.insert(path + "?versionId=" + *version);
    return is_sent && is_put;
  }

  void set_error(sim::Machine& machine, std::int64_t error_ms) const {
    machine.clock().step_wall(client_.clock().wall_ms() + error_ms - machine.clock().wall_ms());
  }
  void pass_ms(std::int64_t ms) const {
    for (const auto& each : world().machines()) each->clock().step_wall(ms);
  }

  // Waits until each node has the true date, and the leader has had time to end the doubts.
  void await_agreed_date() {
    const auto has_date = [this](NodeId id) {
      Node* const node = serving_node(id);
      return node != nullptr && !date::present_doubt(node->clock(), node->coordinator().now()) &&
             std::abs(node->clock().wall_ms() - client_.clock().wall_ms()) < date::kLeapMs;
    };
    const auto has_ended = [this](const date::Doubt& doubt) {
      return doubt.end_ms < client_.clock().wall_ms() + date::kLeapMs;
    };
    achieve(kLeader, "the nodes did not agree on the true date", [&](Node& node, Deadline end) {
      if (!std::ranges::all_of(node.raft().core(GroupId(0)).configuration().nodes(), has_date))
        return false;
      const auto found = node.coordinator().get({date::doubts_key()}, end);
      return found && std::ranges::all_of(date::doubts_in(found->front()), has_ended);
    });
  }

  // A message that was received is visible again at once, so each receive may return any.
  static bool has_message(ClusterClient& client, const std::set<std::string>& names) {
    const auto messages = client.until_done([&] { return client.receive_messages(kName); });
    return std::ranges::any_of(messages, [&](const auto& one) { return names.contains(one.body); });
  }

  void await_expiry(const Keepsakes& kept, std::string_view what) {
    as_client(what, kBound, [&](ClusterClient& client) {
      while (has_message(client, kept.messages)) client.sleep_for(kPause);
      for (const std::string& name : kept.objects) {
        while (client.until_done([&] { return client.get_object(kName, name); }))
          client.sleep_for(kPause);
      }
      for (const std::string& target : kept.locked) {
        while (client.s3({.method = "DELETE", .target = target}).status != 204)
          client.sleep_for(kPause);
      }
    });
  }

  void check_kept(const Keepsakes& kept) {
    as_client("a fresh message has expired", kBound, [&](ClusterClient& client) {
      for (const std::string& name : kept.objects) {
        require(client.until_done([&] { return client.get_object(kName, name); }).has_value(),
                "true time", "a fresh object has expired", name);
      }
      for (const std::string& target : kept.locked) {
        require(client.s3({.method = "DELETE", .target = target}).status != 204, "true time",
                "a fresh lock has ended", target);
      }
      for (std::set<std::string> owed = kept.messages; !owed.empty(); client.sleep_for(kPause)) {
        for (const auto& one : client.until_done([&] { return client.receive_messages(kName); }))
          owed.erase(one.body);
      }
    });
  }

  void demand_true_date(std::int64_t shown_ms, std::string_view kind) {
    const std::int64_t error_ms = shown_ms - client_.clock().wall_ms();
    require(std::abs(error_ms) < 600'000, "true time", kind,
            fmt::format("it is wrong by {} s", error_ms / 1000));
  }
};

class SlowStart : public Caretaker {
 public:
  explicit SlowStart(StormDraft& draft) : Caretaker(draft, "caretaker") {}

  void at_rest() override {
    await_voters();
    for (const auto& each : world().machines()) set_error(*each, 0);
    await_agreed_date();
    as_client("the keepsakes were not made", kBound, [this](ClusterClient& client) {
      set_up(client);
      while (!write_keepsakes(client, "old", old_)) client.sleep_for(kPause);
    });
    pass_two_hours();
    const std::vector<NodeId> late = start_after_outage();
    write_for_a_while();
    end_doubt(late);
    write_for_a_while();
    for (const NodeId node : late) start_node(node);
    set_wrong_error(0);
    await_agreed_date();
    // The old ones show that the leap has aged data at once, and that the jobs have had a turn.
    await_expiry(old_, "data did not expire after an outage");
    check_kept(fresh_);
    // A fast clock dates an object up to 30 days ahead, where a longer leap puts it in doubt again.
    for (const int days : {40, 5}) {
      pass_ms(days * Calendar::kMsPerDay);
      await_agreed_date();
    }
    await_expiry(fresh_, "data that was written in doubt never expired");
    reached("clocks: data outlived a wrong clock at a start");
    write_by_fast_clock();
  }

 private:
  void set_wrong_error(std::int64_t error_ms) const {
    for (const NodeId node : siblings_of(wrong_)) set_error(machine(node), error_ms);
  }
  // In real hours, each node would save a later time. A doubt after a restart begins at that time.
  void pass_two_hours() {
    pass_ms(Calendar::kMsPerDay / 12);
    await_agreed_date();
    // A node may hear the log's time from a peer before its own state has it.
    const auto has_time = [this](NodeId id) {
      Node* const node = serving_node(id);
      return node != nullptr && kv::ms_of(node->state().memory(GroupId(0)).clock.ceiling) >
                                    client_.clock().wall_ms() - date::kLeapMs;
    };
    achieve(kLeader, "the nodes did not apply the leap", [&](Node& node, Deadline) {
      return std::ranges::all_of(node.raft().core(GroupId(0)).configuration().nodes(), has_time);
    });
    for (std::size_t number = 1; number <= cluster().size(); ++number) {
      if (serving_node(id_of(number)) != nullptr) compact(number);
    }
  }

  // Returns the nodes that are still off.
  std::vector<NodeId> start_after_outage() {
    const std::size_t machines = config().peers.size();
    const std::size_t first = chance_.choose(machines);
    wrong_ = id_of(first + 1);
    const bool may_have_three = storm_options().places_groups || has("member_changes");
    std::vector<NodeId> late;
    for (std::size_t each = 1; each <= (may_have_three ? 1 : (machines - 1) / 2); ++each)
      std::ranges::copy(siblings_of(id_of((first + each) % machines + 1)), back_inserter(late));
    const auto start = strike_until(FaultKind::crash_all, {}, "for some days");
    const std::int64_t off_ms = pick<int>(chance_, {5, 5, 40}) * Calendar::kMsPerDay;
    pass_ms(off_ms);
    const std::int64_t year_ms = 365 * Calendar::kMsPerDay;
    set_wrong_error(pick<std::int64_t>(chance_, {-off_ms, -off_ms, -year_ms, year_ms}));
    start();
    for (const NodeId node : late) kill(node);
    return late;
  }

  void write_for_a_while() {
    const sim::TrueTime end = now() + std::chrono::milliseconds(300 + chance_.choose(2500));
    as_client("a write did not end", 2 * kBound, [&](ClusterClient& client) {
      for (int count = 0; count < 4 && now() < end; client.sleep_for(kPause)) {
        client.use_node(1 + chance_.choose(config().peers.size()));
        if (write_keepsakes(client, fmt::format("fresh-{}", ++written_), fresh_)) ++count;
      }
    });
  }

  void end_doubt(const std::vector<NodeId>& late) {
    switch (chance_.choose(3)) {
      case 0:
        for (const NodeId node : late) start_node(node);
        return;
      case 1:
        return set_wrong_error(0);
      default:
        const std::string today = api::iso_date(client_.clock().wall_ms());
        const HttpResponse answer =
            ask_admin(wrong_, {.method = "POST",
                               .target = "/admin/api/v1/date",
                               .body = fmt::format(R"({{"date":"{}"}})", today)});
        if (answer.status == 200) reached("clocks: an operator confirmed the date");
    }
  }

  // Clients compare the date of an object with those of later changes.
  void write_by_fast_clock() {
    set_wrong_error(Calendar::kMsPerDay / 24);
    as_client("an object was not written", kBound, [&](ClusterClient& client) {
      for (const char* const method : {"PUT", "HEAD"}) {
        S3Reply reply;
        do {
          client.sleep_for(kPause);
          client.use_node(number_of(wrong_));
          reply = client.s3({.method = method, .target = "/keepsakes/page"});
        } while (reply.status != 200);
        const std::string* const shown = reply.response.header("Last-Modified");
        if (shown == nullptr) continue;
        demand_true_date(api::parse_http_date(*shown).value_or(0), "a fast clock dated an object");
      }
    });
    set_wrong_error(0);
    await_agreed_date();
  }

  NodeId wrong_;
  std::size_t written_ = 0;
  Keepsakes old_;
  Keepsakes fresh_;
};

// Until its turn, the machine trusts each step at once, since other parts let days pass by steps.
class LoneClock : public Caretaker {
 public:
  explicit LoneClock(StormDraft& draft) : Caretaker(draft, "hermit") {
    draft.flags.emplace_back([this](NodeConfig& config) { config.clock_step_wait = step_wait_; });
  }

  void at_rest() override {
    if (!is_alone_by_choice()) return;
    for (const auto& each : world().machines()) set_error(*each, 0);
    await_agreed_date();
    set_step_wait(8 * kWrongFor);
    Keepsakes old;
    as_client("the keepsakes were not made", kBound, [&](ClusterClient& client) {
      set_up(client);
      client.until_done([&] { return client.create_queue(kFifo); });
      while (!write_keepsakes(client, "old", old)) client.sleep_for(kPause);
    });
    survive_wrong_step(old);
    resume_after_pause(old);
    set_step_wait(Duration::zero());
  }

 private:
  static constexpr Duration kWrongFor = std::chrono::milliseconds(1500);
  static constexpr const char* kFifo = "reports.fifo";
  static constexpr const char* kLater = "later";

  // A consumer has received this message, and still works on it.
  struct Errand {
    std::string queue;
    ClusterClient::Message message;
  };

  bool is_alone_by_choice() {
    bool is_alone = false;
    achieve(kLeader, "no node led", [&](Node& node, Deadline) {
      is_alone = node.raft().core(GroupId(0)).configuration().nodes().size() == 1 &&
                 date::at_the_latest(node.clock()) < WallBounds::kUnbounded;
      return true;
    });
    return is_alone && cluster().size() == 1;
  }

  void set_step_wait(Duration wait) {
    step_wait_ = wait;
    request_stop(id_of(1));
    await("progress", "the node did not stop", kBound, [this] { return !is_running(id_of(1)); });
    start_node(id_of(1));
    await_agreed_date();
  }

  void survive_wrong_step(Keepsakes kept) {
    sim::Machine& alone = machine(id_of(1));
    const bool is_fast = chance_.chance(500'000);
    set_error(alone, (is_fast ? 365 : -365) * Calendar::kMsPerDay);
    after(2 * kWrongFor, [this, &alone] { set_error(alone, 0); });
    const sim::TrueTime end = now() + 3 * kWrongFor;
    as_client("a write did not end", kBound,
              [&](ClusterClient& client) { write_keepsakes(client, "in error", kept); });
    // An operator's first answer to the overview may be a restart.
    if (is_fast && chance_.chance(500'000)) {
      sleep(kWrongFor);
      set_step_wait(step_wait_);
    }
    sleep_until(end);
    await_agreed_date();
    check_kept(kept);
    reached("clocks: data outlived a wrong step of a lone clock");
  }

  // A paused virtual machine looks like a wrong step. Only the deletions wait.
  void resume_after_pause(const Keepsakes& old) {
    deliver_report();
    pass_ms(5 * Calendar::kMsPerDay);
    deliver_report();
    const std::vector<Errand> errands = begin_errands();
    await_expiry(old, "data did not expire after a pause");
    await_agreed_date();
    check_still_hidden(errands);
    // The last report is only seconds old, although the log has leapt since.
    as_client("a duplicate was not answered", kBound, [&](ClusterClient& client) {
      send_report(client);
      const auto arrived = client.until_done([&] { return client.receive_messages(kFifo); });
      require(arrived.empty(), "true time", "the end of a hold let a duplicate through");
    });
  }

  // Delays one message by a quarter of an hour, and receives two for an hour.
  std::vector<Errand> begin_errands() {
    std::vector<Errand> errands;
    as_client("no message was hidden", kBound, [&](ClusterClient& client) {
      client.until_done([&] { return client.create_queue(kLater, {{"DelaySeconds", "900"}}); });
      client.until_done([&] { return client.send_message(kLater, "later"); });
      for (const char* const queue : {"errands", "errands.fifo"}) {
        client.until_done([&] {
          return client.create_queue(queue, {{"VisibilityTimeout", "3600"}});
        });
        errands.push_back({queue, take_errand(client, queue)});
      }
    });
    return errands;
  }

  // A receive that fails may hide its message, so each attempt has a new one.
  static ClusterClient::Message take_errand(ClusterClient& client, const std::string& queue) {
    for (int attempt = 0;; ++attempt, client.sleep_for(kPause)) {
      const std::string name = fmt::format("errand-{}", attempt);
      (void)(queue.ends_with(".fifo") ? client.send_message(queue, name, {name, name})
                                      : client.send_message(queue, name));
      const auto taken = client.until_done([&] { return client.receive_messages(queue); });
      if (!taken.empty()) return taken.front();
    }
  }

  void check_still_hidden(const std::vector<Errand>& errands) {
    as_client("a receive was not answered", kBound, [&](ClusterClient& client) {
      require(client.until_done([&] { return client.receive_messages(kLater); }).empty(),
              "true time", "the end of a hold cut a delay short");
      for (const Errand& errand : errands) {
        for (const auto& one :
             client.until_done([&] { return client.receive_messages(errand.queue); })) {
          require(one.body != errand.message.body, "true time",
                  "the end of a hold showed a hidden message", errand.queue);
        }
      }
    });
  }

  // Each report has the same deduplication id.
  static void send_report(ClusterClient& client) {
    const std::string report = R"({"QueueUrl":"reports.fifo","MessageBody":"report",)"
                               R"("MessageGroupId":"all","MessageDeduplicationId":"daily"})";
    while (!client.sqs("SendMessage", report).is_done()) client.sleep_for(kPause);
  }

  void deliver_report() {
    as_client("an acknowledged report did not arrive", kBound, [&](ClusterClient& client) {
      send_report(client);
      JsonReply got;
      do {
        client.sleep_for(kPause);
        got = client.sqs("ReceiveMessage", R"({"QueueUrl":"reports.fifo","VisibilityTimeout":2,)"
                                           R"("AttributeNames":["All"]})");
      } while (got.elements("/Messages").empty());
      for (const char* const name : {"SentTimestamp", "ApproximateFirstReceiveTimestamp"}) {
        const std::string shown = got.text(fmt::format("/Messages/0/Attributes/{}", name));
        demand_true_date(std::stoll(shown), "a message shows the time of the log");
      }
      const std::string receipt = got.text("/Messages/0/ReceiptHandle");
      client.until_done([&] { return client.delete_message(kFifo, receipt); });
    });
  }

  Duration step_wait_ = {};
};

void prepare_for_caretaker(StormDraft& draft) {
  draft.configure([](NodeConfig& config) {
    config.s3_collect_interval =
        std::min<Duration>(config.s3_collect_interval, std::chrono::milliseconds(300));
    if (config.admin_token.empty()) config.admin_token = kOperatorToken;
  });
}

}  // namespace

void add_slow_start(StormDraft& draft) {
  prepare_for_caretaker(draft);
  draft.add_episode<SlowStart>();
}

void add_lone_clock(StormDraft& draft) {
  prepare_for_caretaker(draft);
  draft.add_episode<LoneClock>();
}

}  // namespace keelson::scenarios
