// Writes, reads and compacts keys of etcd, and watches them. Each session watches at its own
// server, and checker/revision_rules.h checks what all of them are told. Tested by
// tests/scenarios/programs/test_generated_workloads.py.
#include <fmt/format.h>

#include <algorithm>
#include <deque>

#include "scenarios/base/client_trace.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/programs/protocols/etcd/etcd.h"
#include "scenarios/programs/protocols/etcd/etcd_client.h"

namespace keelson::programs {

namespace {

class WatchWorkload : public GeneratedWorkload {
 public:
  explicit WatchWorkload(const Setting& setting) : setting_(setting) {}

  std::unique_ptr<Session> open(Env& env, std::size_t session) override {
    return std::make_unique<WatchSession>(*this, env, session);
  }
  void begin_last_look() override { is_last_look_ = true; }

  void check() override {
    if (const auto& broken = rules_.broken()) {
      setting_.context.fail(scenarios::promise::kRevisions, broken->name, broken->explanation);
    }
  }

 private:
  class WatchSession : public Session {
   public:
    WatchSession(WatchWorkload& workload, Env& env, std::size_t number)
        : workload_(workload),
          setting_(workload.setting_),
          rules_(workload.rules_),
          env_(env),
          number_(number),
          prefix_(setting_.client.host.name + "/"),
          servers_(servers_of_session(setting_.client.store, number)),
          watch_(env, servers_.front()) {
      for (const std::string& server : servers_) clients_.emplace_back(setting_, env, server);
    }

    // The watch goes on even if the request fails: a member without a leader still serves watches.
    Trouble attempt() override {
      const Trouble trouble = workload_.is_last_look_ ? read_all() : request();
      const Trouble watch_trouble = catch_up();
      workload_.check();
      return trouble.empty() ? watch_trouble : trouble;
    }

   private:
    static constexpr std::size_t kKeys = 4;

    Trouble request() {
      enum Action : std::uint8_t { kRead, kPut, kDelete, kCompact, kRewind };
      constexpr std::uint64_t kBackMax = 20;
      sim::ChoiceStream& choices = setting_.next_choices(number_);
      const std::string key = prefix_ + std::to_string(choices.choose(kKeys));
      const std::uint64_t action = choices.choose_weighted({5, 10, 3, 1, 1});
      const auto back = static_cast<std::int64_t>(choices.choose(kBackMax));
      if (action == kRead) return read(0, key);
      if (action == kPut) return put(key);
      if (action == kDelete) return remove(key);
      if (action == kCompact) {
        return clients_.front().compact(std::max<std::int64_t>(1, rules_.newest() - back)).trouble;
      }
      // A watch from an old revision takes another path through the server.
      watch_.close();
      next_ = std::max<std::int64_t>(1, next_ - back);
      return "";
    }

    Trouble read_all() {
      for (std::size_t server = 0; server < servers_.size(); ++server) {
        for (std::size_t key = 0; key < kKeys; ++key) {
          Trouble trouble = read(server, prefix_ + std::to_string(key));
          if (!trouble.empty()) return trouble;
        }
      }
      return put(prefix_ + "0");
    }

    Trouble read(std::size_t server, const std::string& key) {
      const std::int64_t known = rules_.newest();
      const EtcdReply reply = clients_[server].get(key);
      if (!reply.trouble.empty()) return reply.trouble;
      rules_.on_read(name(server), known, reply.revision, key,
                     reply.changes.empty() ? std::nullopt : std::optional(reply.changes.front()));
      return "";
    }

    Trouble put(const std::string& key) {
      const std::string value = std::to_string(++workload_.values_);
      rules_.on_attempt(key, value);
      const std::int64_t known = rules_.newest();
      const EtcdReply reply = clients_.front().put(key, value);
      if (!reply.trouble.empty()) return reply.trouble;
      rules_.on_write(name(), known, {.revision = reply.revision, .key = key, .value = value});
      return "";
    }

    Trouble remove(const std::string& key) {
      const std::int64_t known = rules_.newest();
      const EtcdReply reply = clients_.front().remove(key);
      if (!reply.trouble.empty()) return reply.trouble;
      if (reply.has_deleted) {
        rules_.on_write(name(), known, {.revision = reply.revision, .key = key});
      } else {
        rules_.on_read(name(), known, reply.revision, key, std::nullopt);
      }
      return "";
    }

    // Reads the watch until it has delivered the newest change that any session knows.
    Trouble catch_up() {
      const std::int64_t target = rules_.newest_change();
      if (watch_.is_open() && next_ > target) return "";
      const Deadline deadline = Deadline::in(env_.clock, kPatience);
      const std::uint64_t traced =
          setting_.trace_request(fmt::format("watch from revision {}", next_), watch_.server());
      EtcdReply reply;
      while (reply.trouble.empty() && (!watch_.is_open() || next_ <= target)) {
        reply = watch_.is_open() ? watch_.receive(deadline) : watch_.open(prefix_, next_, deadline);
        for (const checker::Change& change : reply.changes) {
          setting_.context.report.count("watch events checked");
          rules_.on_event(name(), next_, change);
          next_ = change.revision + 1;
        }
        next_ = std::max(next_, reply.compact_revision);
      }
      const bool is_ok = reply.trouble.empty();
      scenarios::trace_return(setting_.machine, traced,
                              is_ok ? scenarios::Outcome::ok : scenarios::Outcome::fail,
                              is_ok ? fmt::format("up to revision {}", next_ - 1) : reply.trouble);
      return reply.trouble.prefixed(fmt::format("a watch did not deliver revision {}: ", target));
    }

    std::string name(std::size_t server = 0) const {
      return fmt::format("{} at {}", setting_.session_name(number_), servers_[server]);
    }

    WatchWorkload& workload_;
    const Setting& setting_;
    checker::RevisionRules& rules_;
    Env& env_;
    const std::size_t number_;
    const std::string prefix_;
    // The session uses the first server, and reads the others after the storm.
    const std::vector<std::string> servers_;
    std::deque<EtcdClient> clients_;
    EtcdWatch watch_;
    std::int64_t next_ = 1;  // The first revision that the watch has not passed.
  };

  const Setting setting_;
  checker::RevisionRules rules_;
  std::int64_t values_ = 0;
  bool is_last_look_ = false;
};

}  // namespace

std::unique_ptr<GeneratedWorkload> make_watch_workload(const GeneratedWorkload::Setting& setting) {
  return std::make_unique<WatchWorkload>(setting);
}

}  // namespace keelson::programs
