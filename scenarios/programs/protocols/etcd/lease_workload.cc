// Each session attaches a key to a lease of etcd, renews the lease for a while, and then revokes or
// abandons it. The key must stay while the lease lasts, and must go for good when it ends.
// Tested by tests/scenarios/programs/test_generated_workloads.py.
#include <fmt/format.h>

#include "scenarios/base/promise_table.h"
#include "scenarios/base/words.h"
#include "scenarios/programs/protocols/etcd/etcd.h"
#include "scenarios/programs/protocols/etcd/etcd_client.h"

namespace keelson::programs {

namespace {

class LeaseSession : public GeneratedWorkload::Session {
 public:
  LeaseSession(const GeneratedWorkload::Setting& setting, const bool& is_last_look, Env& env,
               std::size_t number)
      : setting_(setting),
        is_last_look_(is_last_look),
        number_(number),
        client_(setting, env, setting.server(number)) {}

  Trouble attempt() override {
    if (state_ == State::ended) return expect_gone();
    if (is_last_look_) return await_expiry();
    if (state_ == State::none) return acquire();
    enum Action : std::uint8_t { kRead, kRenew, kRevoke, kAbandon };
    const std::uint64_t action = setting_.next_choices(number_).choose_weighted({20, 10, 1, 1});
    if (action == kAbandon) state_ = State::abandoned;
    if (action == kRead || state_ == State::abandoned) return read();
    return action == kRenew ? renew() : revoke();
  }

  FinalStep finish() override {
    if (cold_keys_.empty()) return {.trouble = acquire()};
    const EtcdReply reply = client_.get(cold_keys_.back());
    if (!reply.trouble.empty()) return {.trouble = reply.trouble};
    if (reply.changes.empty()) {
      setting_.context.fail(scenarios::promise::kLease, "lost key",
                            cold_keys_.back() + " had no lease, but is gone");
    }
    cold_keys_.pop_back();
    return {.is_last = false};
  }

 private:
  enum class State : std::uint8_t { none, held, abandoned, ended };

  Trouble acquire() {
    constexpr std::int64_t kTtlSeconds = 2;
    const sim::TrueTime asked = setting_.context.world.now();
    const EtcdReply granted = client_.grant(kTtlSeconds);
    if (!granted.trouble.empty()) return granted.trouble;
    lease_ = granted.lease;
    key_ = fmt::format("{}/{}", setting_.session_name(number_), ++keys_);
    note_renewal(asked, granted);
    const EtcdReply put = client_.put(key_, "held", lease_);
    if (!put.trouble.empty()) return put.trouble;
    state_ = State::held;
    if (setting_.client.store.has_former_rules || is_last_look_) return "";
    const std::string cold = key_ + "/cold";
    if (client_.put(cold, "kept").trouble.empty()) cold_keys_.push_back(cold);
    return "";
  }

  Trouble renew() {
    const sim::TrueTime asked = setting_.context.world.now();
    const EtcdReply reply = client_.keep_alive(lease_);
    // A lease that has expired is renewed by zero seconds.
    if (reply.ttl_seconds > 0) note_renewal(asked, reply);
    return reply.trouble;
  }

  void note_renewal(sim::TrueTime asked, const EtcdReply& reply) {
    renewed_ = asked;
    ttl_ = std::chrono::seconds(reply.ttl_seconds);
  }

  Trouble revoke() {
    const EtcdReply reply = client_.revoke(lease_);
    // If the outcome is unknown, the key may go at any time.
    state_ = reply.trouble.empty() ? State::ended : State::none;
    return reply.trouble;
  }

  Trouble read() {
    const EtcdReply reply = client_.get(key_);
    if (!reply.trouble.empty() || !reply.changes.empty()) return reply.trouble;
    state_ = State::ended;
    // A server's clock may run up to one and a half times as fast as true time.
    const sim::TrueTime now = setting_.context.world.now();
    if (now < renewed_ + ttl_ / 2) {
      setting_.context.fail(
          scenarios::promise::kLease, "ended early",
          fmt::format("{} was gone at {}, but its lease of {} was granted or renewed at {}", key_,
                      scenarios::say(now), scenarios::say(ttl_), scenarios::say(renewed_)));
    }
    return "";
  }

  Trouble expect_gone() {
    const EtcdReply reply = client_.get(key_);
    if (!reply.trouble.empty()) return reply.trouble;
    state_ = State::none;
    if (!reply.changes.empty()) {
      setting_.context.fail(scenarios::promise::kLease, "key outlives its lease",
                            fmt::format("{} exists after its lease was revoked or expired", key_));
    }
    return "";
  }

  Trouble await_expiry() {
    if (state_ == State::none) return client_.get(setting_.session_name(number_)).trouble;
    Trouble trouble = read();
    if (!trouble.empty() || state_ == State::ended) return trouble;
    return fmt::format("{} still exists, but its lease of {} was last renewed at {}", key_,
                       scenarios::say(ttl_), scenarios::say(renewed_));
  }

  const GeneratedWorkload::Setting& setting_;
  const bool& is_last_look_;
  const std::size_t number_;
  EtcdClient client_;
  State state_ = State::none;
  std::int64_t keys_ = 0;
  std::string key_;
  std::vector<std::string> cold_keys_;  // They have no lease, so they must outlast the storm.
  std::int64_t lease_ = 0;
  sim::TrueTime renewed_;  // When the last successful grant or renewal was sent.
  Duration ttl_ = Duration(0);
};

class LeaseWorkload : public GeneratedWorkload {
 public:
  explicit LeaseWorkload(const Setting& setting) : setting_(setting) {}

  std::unique_ptr<Session> open(Env& env, std::size_t session) override {
    return std::make_unique<LeaseSession>(setting_, is_last_look_, env, session);
  }
  void begin_last_look() override { is_last_look_ = true; }
  // Each session checks its own replies when they arrive.
  void check() override {}

 private:
  const Setting setting_;
  bool is_last_look_ = false;
};

}  // namespace

std::unique_ptr<GeneratedWorkload> make_lease_workload(const GeneratedWorkload::Setting& setting) {
  return std::make_unique<LeaseWorkload>(setting);
}

}  // namespace keelson::programs
