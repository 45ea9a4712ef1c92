// The store and the workload of lists of the SQL protocols.
// Tested by tests/scenarios/programs/programs_test.py and
// tests/scenarios/programs/test_generated_workloads.py.
#include "scenarios/programs/protocols/sql/sql.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <deque>
#include <map>
#include <optional>
#include <set>

#include "scenarios/base/promise_table.h"
#include "scenarios/programs/protocols/base/recorded_history.h"
#include "scenarios/programs/protocols/base/store.h"
#include "scenarios/programs/protocols/sql/sql_client.h"

namespace keelson::programs {

namespace {

class SqlStore : public Store {
 public:
  SqlStore(Env& env, const StoreRequests& requests, const std::string& server)
      : client_(env, requests, server, "pairs"),
        replica_(env, requests, server, "pairs", SqlClient::Use::read_only) {}

  Trouble attempt(checker::Operation& operation, Deadline deadline) override {
    operation.outcome = checker::Outcome::fail;
    if (Trouble trouble = client_.connect(deadline); !trouble.empty()) return trouble;
    const bool is_read = operation.kind == checker::Kind::read;
    const auto pattern = is_read                                  ? &SqlDialect::select
                         : operation.kind == checker::Kind::write ? &SqlDialect::upsert
                                                                  : &SqlDialect::remove;
    const SqlReply reply = client_.query(
        client_.statement(pattern, operation.key, operation.value.value_or("")), deadline);
    operation.outcome = reply.trouble.empty() ? checker::Outcome::ok : unanswered(operation);
    if (is_read && reply.trouble.empty()) operation.value = reply.value;
    return reply.trouble;
  }

  Trouble attempt_at_replicas(const checker::Operation& read, Deadline deadline) override {
    if (client_.server() == replica_.server()) return "";
    const SqlReply reply = replica_.select(read.key, deadline);
    if (!reply.trouble.empty()) return reply.trouble;
    return difference_at(replica_.server(), read, reply.value);
  }

  std::string last_server() const override { return client_.server(); }

 private:
  SqlClient client_;
  SqlClient replica_;  // It stays with the first server, which client_ leaves if it is read-only.
};

namespace json = boost::json;

struct ListStep {
  std::int64_t key = 0;
  std::int64_t appended = 0;  // 0 for a read.
  json::value read = {};
  // The pause before the step, which lets transactions overlap.
  Duration pause = Duration(0);
};

json::array steps_as_json(const std::vector<ListStep>& steps) {
  json::array all;
  for (const ListStep& step : steps) {
    all.push_back(step.appended == 0 ? json::array{"r", step.key, step.read}
                                     : json::array{"append", step.key, step.appended});
  }
  return all;
}

json::array elements_in(std::string_view text) {
  json::array elements;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(','), text.size());
    elements.push_back(element_of(text.substr(0, end)));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return elements;
}

std::optional<std::int64_t> first_not_in(const json::array& read,
                                         const std::vector<std::int64_t>& elements) {
  for (const std::int64_t element : elements) {
    if (std::find(read.begin(), read.end(), json::value(element)) == read.end()) return element;
  }
  return std::nullopt;
}

class ListWorkload : public GeneratedWorkload {
 public:
  explicit ListWorkload(const Setting& setting)
      : setting_(setting),
        history_(setting,
                 {.model = "list-append", .isolation = setting.client.store.checked_isolation}) {}

  std::unique_ptr<Session> open(Env& env, std::size_t session) override {
    return std::make_unique<ListSession>(*this, env, session);
  }

  void begin_last_look() override {
    is_last_look_ = true;
    due_ = committed_;
    for (const auto& each : committed_) unverified_.insert(each.first);
  }

  void check() override { history_.check(is_last_look_); }

 private:
  class ListSession : public Session {
   public:
    ListSession(ListWorkload& workload, Env& env, std::size_t number)
        : workload_(workload),
          env_(env),
          number_(number),
          client_(env, workload.setting_.client.store, workload.setting_.server(number), "lists") {
      const StoreRequests& requests = workload.setting_.client.store;
      if (requests.servers.size() == 1) return;
      for (const std::string& server : servers_of_session(requests, number)) {
        replicas_.emplace_back(env, requests, server, "lists", SqlClient::Use::read_only);
      }
    }

    Trouble attempt() override {
      if (workload_.is_last_look_) {
        const Trouble trouble = verify_lists();
        return trouble.empty() ? as_lag(read_replicas()) : trouble;
      }
      std::vector<ListStep> steps = workload_.draw(number_);
      return perform(steps);
    }

   private:
    // Most levels allow a stale read, so a lost append breaks none of them. But a transaction that
    // appends to a list works on its latest version, and that must have every committed element.
    Trouble verify_lists() {
      const std::set<std::int64_t>& keys = workload_.unverified_;
      do {
        // Sessions choose different keys, because a conflict only costs time.
        const std::int64_t key =
            keys.empty()
                ? ++workload_.last_key_
                : *std::next(keys.begin(), static_cast<std::ptrdiff_t>(number_ % keys.size()));
        const std::vector<std::int64_t> committed = workload_.committed_[key];
        std::vector<ListStep> steps{{.key = key, .appended = ++workload_.last_element_},
                                    {.key = key}};
        if (Trouble trouble = perform(steps); !trouble.empty()) return trouble;
        workload_.verify(key, committed, steps.back().read.get_array(), last_operation_);
      } while (!keys.empty());
      return "";
    }

    // A replica may lag, so what it lacks is trouble that may pass, and not yet a loss.
    Trouble read_replicas() {
      const auto& all = workload_.due_;
      for (auto next = all.upper_bound(replicated_key_); next != all.end(); ++next) {
        for (SqlClient& replica : replicas_) {
          const SqlReply reply =
              replica.select(row_of(next->first), Deadline::in(env_.clock, kPatience));
          if (!reply.trouble.empty()) return reply.trouble;
          if (const auto element =
                  first_not_in(elements_in(reply.value.value_or("")), next->second)) {
            return fmt::format("{} lacks the committed append of {} to key {}", replica.server(),
                               *element, next->first);
          }
        }
        replicated_key_ = next->first;
      }
      return "";
    }

    std::string row_of(std::int64_t key) const {
      return fmt::format("{}-{}", workload_.setting_.client.host.name, key);
    }

    Trouble perform(std::vector<ListStep>& steps) {
      const Deadline deadline = Deadline::in(env_.clock, kPatience);
      RecordedHistory& history = workload_.history_;
      const auto call = history.invoke(number_, client_.server(), "txn", steps_as_json(steps));
      SqlReply reply{.trouble = run_steps(steps, deadline)};
      checker::Outcome outcome = checker::Outcome::fail;
      if (reply.trouble.empty()) {
        reply = client_.query("COMMIT", deadline);
        if (!reply.is_rolled_back) {
          outcome = reply.trouble.empty() ? checker::Outcome::ok : checker::Outcome::unknown;
        }
      }
      history.complete(call, outcome, steps_as_json(steps), reply.trouble);
      last_operation_ = call.number;
      const auto appends = [](const ListStep& step) { return step.appended != 0; };
      if (outcome == checker::Outcome::ok && std::ranges::any_of(steps, appends))
        history.note_write(call);
      for (const ListStep& step : steps) {
        if (outcome != checker::Outcome::ok || step.appended == 0) continue;
        workload_.committed_[step.key].push_back(step.appended);
        workload_.appended_by_[step.appended] = call.number;
      }
      return reply.trouble;
    }

    Trouble run_steps(std::vector<ListStep>& steps, Deadline deadline) {
      Trouble trouble = client_.connect(deadline);
      if (trouble.empty()) trouble = client_.query("BEGIN", deadline).trouble;
      for (ListStep& step : steps) {
        if (!trouble.empty()) break;
        env_.scheduler.sleep_for(step.pause);
        const std::string key = row_of(step.key);
        const auto pattern = step.appended == 0 ? &SqlDialect::select : &SqlDialect::append;
        const SqlReply reply =
            client_.query(client_.statement(pattern, key, std::to_string(step.appended)), deadline);
        step.read = elements_in(reply.value.value_or(""));
        trouble = reply.trouble;
      }
      return trouble;
    }

    ListWorkload& workload_;
    Env& env_;
    const std::size_t number_;
    SqlClient client_;
    std::deque<SqlClient> replicas_;
    std::int64_t replicated_key_ = 0;  // The replicas have all keys up to this one.
    std::size_t last_operation_ = 0;
  };

  struct ActiveKey {
    std::int64_t key = 0;
    int appends = 0;
  };

  // A few keys at a time make conflicts likely. Replacing them keeps the lists short.
  std::vector<ListStep> draw(std::size_t session) {
    constexpr int kAppendsPerKey = 24;
    constexpr std::uint64_t kStepsMax = 4;
    constexpr std::uint64_t kPauseMaxMs = 20;
    sim::ChoiceStream& choices = setting_.next_choices(session);
    std::vector<ListStep> steps(1 + choices.choose(kStepsMax));
    for (ListStep& step : steps) {
      ActiveKey& active = active_[choices.choose(active_.size())];
      if (active.key == 0 || active.appends == kAppendsPerKey) active = {.key = ++last_key_};
      step.key = active.key;
      step.pause = std::chrono::milliseconds(choices.choose(kPauseMaxMs));
      if (choices.choose(2) == 0) continue;
      step.appended = ++last_element_;
      ++active.appends;
    }
    return steps;
  }

  void verify(std::int64_t key, const std::vector<std::int64_t>& committed, const json::array& read,
              std::size_t reader) {
    unverified_.erase(key);
    const std::optional<std::int64_t> lost = first_not_in(read, committed);
    if (!lost) return;
    const std::string& name = setting_.client.host.name;
    const auto append = history_.operations().describe(appended_by_.at(*lost));
    scenarios::fail_with_contradiction(
        setting_.context, scenarios::promise::kHistory, name,
        fmt::format(
            "{} committed an append of {} to key {} at {}, but after the fault phase the list "
            "is {}",
            name, *lost, key, scenarios::say_rounded(append.returned), json::serialize(read)),
        {append, history_.operations().describe(reader)});
  }

  const Setting setting_;
  RecordedHistory history_;
  std::array<ActiveKey, 3> active_ = {};
  std::int64_t last_key_ = 0;
  std::int64_t last_element_ = 0;
  std::map<std::int64_t, std::vector<std::int64_t>> committed_;  // The elements by key.
  std::map<std::int64_t, std::vector<std::int64_t>> due_;        // The same when the storm ended.
  std::map<std::int64_t, std::size_t> appended_by_;  // The operation of each committed element.
  bool is_last_look_ = false;
  std::set<std::int64_t> unverified_;  // Keys that were not yet read after the storm.
};

}  // namespace

std::unique_ptr<Store> make_sql(Env& env, const StoreRequests& requests,
                                const std::string& server) {
  return std::make_unique<SqlStore>(env, requests, server);
}

LeaderProbe make_sql_leader_probe(Env& env, const StoreRequests& requests,
                                  const std::string& server) {
  const char* const is_standby = requests.protocol == "postgres" ? "SELECT pg_is_in_recovery()::int"
                                                                 : "SELECT @@global.read_only";
  const auto client =
      std::make_shared<SqlClient>(env, requests, server, "", SqlClient::Use::read_only);
  return [client, is_standby](Deadline deadline) -> std::optional<std::string> {
    if (!client->connect(deadline).empty()) return std::nullopt;
    const SqlReply reply = client->query(is_standby, deadline);
    if (!reply.trouble.empty()) return std::nullopt;
    return reply.value == "0" || reply.value == "OFF" ? client->server() : "";
  };
}

// SQL transactions that read lists and append to them. A list is a row whose text has commas
// between the elements.

std::unique_ptr<GeneratedWorkload> make_list_workload(const GeneratedWorkload::Setting& setting) {
  return std::make_unique<ListWorkload>(setting);
}

}  // namespace keelson::programs
