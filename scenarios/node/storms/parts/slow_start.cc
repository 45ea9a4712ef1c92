// The part slow_start: all machines are off for days, and one starts with a wrong clock while the
// clock that would outvote it is still off. Ages count by the true date.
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

class SlowStart : public DrawnEpisode {
 public:
  explicit SlowStart(StormDraft& draft) : DrawnEpisode(draft, "caretaker") {
    storm_.keep_all_nodes();
  }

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
    check_fresh();
    // A fast clock dates an object up to 30 days ahead, where a longer leap puts it in doubt again.
    for (const int days : {40, 5}) {
      pass_ms(days * Calendar::kMsPerDay);
      await_agreed_date();
    }
    await_expiry(fresh_, "data that was written in doubt never expired");
    reached("clocks: data outlived a wrong clock at a start");
  }

 private:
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
  void set_wrong_error(std::int64_t error_ms) const {
    for (const NodeId node : siblings_of(wrong_)) set_error(machine(node), error_ms);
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

  void check_fresh() {
    as_client("a fresh message has expired", kBound, [&](ClusterClient& client) {
      for (const std::string& name : fresh_.objects) {
        require(client.until_done([&] { return client.get_object(kName, name); }).has_value(),
                "true time", "a fresh object has expired", name);
      }
      for (const std::string& target : fresh_.locked) {
        require(client.s3({.method = "DELETE", .target = target}).status != 204, "true time",
                "a fresh lock has ended", target);
      }
      for (std::set<std::string> owed = fresh_.messages; !owed.empty(); client.sleep_for(kPause)) {
        for (const auto& one : client.until_done([&] { return client.receive_messages(kName); }))
          owed.erase(one.body);
      }
    });
  }

  NodeId wrong_;
  std::size_t written_ = 0;
  Keepsakes old_;
  Keepsakes fresh_;
};

}  // namespace

void add_slow_start(StormDraft& draft) {
  draft.configure([](NodeConfig& config) {
    config.s3_collect_interval =
        std::min<Duration>(config.s3_collect_interval, std::chrono::milliseconds(300));
    if (config.admin_token.empty()) config.admin_token = kOperatorToken;
  });
  draft.add_episode<SlowStart>();
}

}  // namespace keelson::scenarios
