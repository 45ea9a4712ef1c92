// The workloads of S3 in which days pass: of locks, of lifecycle rules, and of permissions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/base/faults/calendar.h"
#include "scenarios/base/history.h"
#include "scenarios/clients/s3_client.h"
#include "scenarios/node/clients/admin_client.h"
#include "scenarios/node/cluster/batch_holds.h"
#include "scenarios/node/workloads/s3_versions_workload.h"
#include "sim/true_time.h"

namespace keelson::scenarios {

// The values that a setting may have had, going by what its one writer was told.
template <typename Value>
class SettingHistory {
 public:
  explicit SettingHistory(Value first) : changes_{{std::move(first)}} {}

  // Call this before the request is sent.
  void begin_change(Value value) { changes_.push_back({std::move(value)}); }

  // An acknowledged change binds every node from `binding`. A change of unknown outcome may take
  // effect at any later time, so its value stays possible.
  void end_change(Outcome outcome, sim::TrueTime binding) {
    if (outcome == Outcome::fail) changes_.pop_back();
    if (outcome != Outcome::ok) return;
    changes_[acknowledged_].until = binding;
    acknowledged_ = changes_.size() - 1;
  }

  // True if a value that may have been in force between `since` and now passes the test.
  template <typename Test>
  bool any_since(sim::TrueTime since, const Test& test) const {
    return std::any_of(changes_.begin(), changes_.end(), [&](const Change& change) {
      return change.until >= since && test(change.value);
    });
  }

 private:
  struct Change {
    Value value;
    sim::TrueTime until = sim::TrueTime::end();
  };

  std::vector<Change> changes_;
  std::size_t acknowledged_ = 0;
};

// The base of the S3 workloads in which days pass and one clock goes wrong: locks, expiry, rights.
class S3CalendarWorkload : public StagedWorkload<S3VersionsClient> {
 public:
  // Adds client machines v1, v2, ... to the world. The references outlive this object.
  S3CalendarWorkload(sim::World& world, Report& report, bool days_pass = true)
      : StagedWorkload(world,
                       {.interval = std::chrono::milliseconds(40),
                        .patience = std::chrono::milliseconds(2500),
                        .draws_only_at_work = true},
                       report, "versions", "v"),
        calendar_(world, report, options_.nodes, days_pass) {}

  void check() override {}  // Every answer was judged when it came.
  Calendar& calendar() { return calendar_; }

 protected:
  // Creates the buckets and makes the nodes report their clocks. False: try again.
  virtual bool prepare(Client& client) = 0;
  // Carries out one operation.
  virtual void act(Client& client) = 0;

  S3Told ask(Client& client, const HttpRequest& request) {
    return ask_s3({world_, report_, options_.nodes, options_.patience}, client.protocol, request);
  }
  S3Told put(Client& client, const std::string& target, const Bytes& body) {
    return ask(client, {.method = "PUT", .target = target, .body = body});
  }

  Calendar calendar_;

 private:
  bool set_up(Client& client) final {
    const bool is_prepared = prepare(client);
    // Every clock has reported before one goes wrong.
    client.env.scheduler.sleep_for(std::chrono::milliseconds(is_prepared ? 1500 : 50));
    return is_prepared;
  }
  void work(Client& client) final {
    if (client.chance.chance(300'000)) {
      client.protocol.node = 1 + client.chance.choose(options_.nodes);
    }
    if (client.number == 1) calendar_.disturb(client.chance);
    act(client);
  }
};

// Clients lock versions, change their retention and try to remove them, often the same version at
// the same moment. A lifecycle rule tries to remove them too. A version must read the same until
// the true date reaches the latest retention that was acknowledged, and that never gets shorter.
class S3LocksWorkload : public S3CalendarWorkload {
 public:
  using S3CalendarWorkload::S3CalendarWorkload;

 private:
  struct Version {
    std::string target;  // With its versionId.
    Bytes body;
    std::int64_t locked_until = 0;  // The first day on which it may go.
    bool is_held = false;
    std::optional<std::int64_t> gone_on = {};  // The day on which it was first missed.
  };

  bool prepare(Client& client) override;
  void act(Client& client) override;
  bool look_at_all(Client& client) override;

  void upload(Client& client);
  void retain(Client& client, Version& version);
  void hold(Client& client, Version& version);
  void remove(Client& client, Version& version);
  // False if no node answered.
  bool read(Client& client, Version& version);
  void note_gone(Version& version);
  void judge(const Version& version);
  std::int64_t draw_day(Client& client) const;

  std::deque<Version> versions_;  // Clients keep references while they wait.
  std::size_t uploads_ = 0;
  std::size_t read_at_last_ = 0;
};

// Clients write to a versioned bucket and list it, while one of them changes its lifecycle rule.
// Whatever goes must have been due, by the true date, under a rule that was in force after it was
// last seen. After the storm, everything that is due must go before another day passes.
class S3ExpiryWorkload : public S3CalendarWorkload {
 public:
  S3ExpiryWorkload(sim::World& world, Report& report, const BatchHolds& holds,
                   bool days_pass = true)
      : S3CalendarWorkload(world, report, days_pass), holds_(holds) {}

 private:
  struct Rule {
    std::string prefix = {};
    std::int64_t days = 0;  // For current and for old versions. 0: the bucket has no rule.
    std::size_t versions_kept = 0;

    std::string xml() const;  // The content of its element.
  };
  struct Version {
    std::string id;
    std::int64_t written_on;  // The earliest date that it may bear.
    sim::TrueTime seen;       // It was there at this time or later.
    bool is_gone = false;
  };
  // One client writes all versions of a key in a row. After that only rules change it.
  struct Key {
    std::vector<Version> versions = {};  // The oldest first.
    sim::TrueTime finished = {};
    sim::TrueTime seen_current = {};
    bool is_expired = false;
    bool has_marker = false;
    std::size_t older_versions = 0;  // Written before overwrite_held_key(), and no longer checked.
  };

  bool prepare(Client& client) override;
  void act(Client& client) override;
  bool look_at_all(Client& client) override;

  static Rule last_rule() { return {.prefix = "logs/", .days = 1}; }
  bool set_rule(Client& client, const Rule& rule);
  bool is_last_rule_replaced(Client& client);
  void write_key(Client& client);
  void write_versions(Client& client, const std::string& name, Key key, std::uint64_t count);
  void overwrite_held_key(Client& client);
  // Lists and judges all keys. False if no node answered.
  bool list(Client& client);
  void judge_current(const std::string& name, Key& key);
  void judge_removal(const std::string& name, Key& key, std::size_t index);
  // `newer` is the most old versions that may have been newer than the one that went.
  void demand_rule(const std::string& name, sim::TrueTime seen, std::int64_t counted_from,
                   std::size_t newer);

  const BatchHolds& holds_;
  SettingHistory<Rule> rules_{Rule{{}, 0, 0}};
  std::vector<Rule> open_changes_;  // These got no answer, and may still take effect.
  std::map<std::string, Key> keys_;
  std::size_t keys_begun_ = 0;
  enum class Ending { not_begun, objects_are_due, everything_is_due } ending_ = Ending::not_begun;
  std::optional<sim::TrueTime> second_leap_at_;
};

// Root, a user, their sessions and strangers read and write one object, while one client changes
// the user's policy and the bucket's. Each answer must fit rights that may have been in force
// during its request: a changed policy and a deleted key bind at once. A session works until its
// end and no longer.
class S3RightsWorkload : public S3CalendarWorkload {
 public:
  S3RightsWorkload(sim::World& world, Report& report, const S3Keys& root, bool days_pass = true,
                   std::string admin_token = {});

  // A node remembers a user for half a second of its own clock. After this call, one whose clock
  // stands still may go by the user's earlier keys and policy.
  void watch_stopped_clocks();

 private:
  // A set of actions, as bits.
  using Actions = std::uint64_t;
  static constexpr Actions kRead = 1, kWrite = 2, kBoth = kRead | kWrite;

  struct BucketPolicy {
    Actions allowed;  // To everyone.
    Actions denied;
  };
  struct Caller {
    enum class Kind { root, user, stranger } kind;
    S3Keys keys = {};
    // The rest describes a session.
    std::string token = {};
    Actions limit = kBoth;
    std::int64_t last_day = INT64_MAX;
  };

  bool prepare(Client& client) override;
  void act(Client& client) override;
  bool look_at_all(Client& client) override;

  void set_user_policy(Client& client, Actions actions);
  void set_bucket_policy(Client& client);
  std::optional<S3Keys> add_key(Client& client);
  void use_deleted_key(Client& client);
  bool begin_session(Client& client, const Caller& parent, Actions limit);
  // Sends one request and judges the answer. False if no node decided on it.
  bool attempt(Client& client, const Caller& caller, Actions action);
  bool may_be_decided(const Caller& caller, Actions action, sim::TrueTime since,
                      sim::TrueTime user_since, bool is_allowed) const;
  bool may_remember_user(std::size_t node, sim::TrueTime at) const;

  S3Told ask_as(Client& client, const Caller& caller, HttpRequest request);
  AdminSending ask_admin(Client& client, AdminRequest request);

  const std::string admin_token_;
  std::vector<Caller> callers_;  // Root, the user, a stranger, and then the sessions.
  std::size_t users_begun_ = 0;
  std::map<std::size_t, sim::TrueTime> last_stopped_;  // By node.
  SettingHistory<Actions> user_policy_{0};
  SettingHistory<BucketPolicy> bucket_policy_{{0, 0}};
};

}  // namespace keelson::scenarios
