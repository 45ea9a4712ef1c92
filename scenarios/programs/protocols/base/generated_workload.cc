// Tested by tests/scenarios/programs/stores_test.py and
// tests/scenarios/programs/test_calibration.py.
#include "scenarios/programs/protocols/base/generated_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <map>
#include <memory>
#include <string>

#include "core/base/bytes.h"
#include "scenarios/base/client_trace.h"
#include "scenarios/programs/protocols/base/store.h"
#include "scenarios/programs/protocols/base/store_history.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

// PaddedValues: makes the values of a client larger on the wire. The history keeps only the number
// of each write, so its messages stay short.
class PaddedValues {
 public:
  // `requests` outlives this object, and this object outlives the stores that it returns.
  explicit PaddedValues(const StoreRequests& requests) : requests_(requests) {}

  std::unique_ptr<Store> around(std::unique_ptr<Store> store);
  // A server may refuse large values, so the writes that must succeed are small.
  void stop() { is_stopped_ = true; }

 private:
  class PaddedStore;

  void choose_size(const std::string& number);
  std::string on_wire(const std::string& number) const;
  // Returns the number if the value is intact, and else words that no write has written.
  std::string in_history(const std::string& value) const;

  const StoreRequests& requests_;
  std::map<std::string, std::size_t> sizes_;  // By the number of a padded value.
  bool is_stopped_ = false;
};

// Returns `number`, followed by letters that depend on it and on their position.
std::string padded_to(std::size_t bytes, const std::string& number) {
  std::string value = number;
  while (value.size() < bytes) {
    for (auto bits = hash64(number, value.size()) | 1; bits > 0; bits /= 26) {
      value += static_cast<char>('a' + bits % 26);
    }
  }
  value.resize(std::max(bytes, number.size()));
  return value;
}

class PaddedValues::PaddedStore : public Store {
 public:
  PaddedStore(PaddedValues& values, std::unique_ptr<Store> store)
      : values_(values), store_(std::move(store)) {}

  Trouble attempt(checker::Operation& operation, Deadline deadline) override {
    if (operation.value) {
      values_.choose_size(*operation.value);
      operation.value = values_.on_wire(*operation.value);
    }
    Trouble trouble = store_->attempt(operation, deadline);
    if (operation.value) operation.value = values_.in_history(*operation.value);
    return trouble;
  }

  Trouble attempt_at_replicas(const checker::Operation& read, Deadline deadline) override {
    checker::Operation whole = read;
    if (read.value) whole.value = values_.on_wire(*read.value);
    return store_->attempt_at_replicas(whole, deadline);
  }

  std::string last_server() const override { return store_->last_server(); }

 private:
  PaddedValues& values_;
  const std::unique_ptr<Store> store_;
};

std::unique_ptr<Store> PaddedValues::around(std::unique_ptr<Store> store) {
  if (requests_.value_bytes == 0) return store;
  return std::make_unique<PaddedStore>(*this, std::move(store));
}

// Half of the values stay small. Some of the others are within a byte of a power of two.
void PaddedValues::choose_size(const std::string& number) {
  const std::size_t most = requests_.value_bytes;
  const std::uint64_t bits = hash64(number, most);
  std::size_t size = 1 + (bits >> 8) % most;
  if (bits % 8 == 0) size = std::min(most, std::bit_floor(size) + (bits >> 3) % 3 - 1);
  if (requests_.pads_all_values) {
    sizes_[number] = most;
  } else if (!is_stopped_ && bits % 2 == 0) {
    sizes_[number] = size;
  }
}

std::string PaddedValues::on_wire(const std::string& number) const {
  return sizes_.contains(number) ? padded_to(sizes_.at(number), number) : number;
}

std::string PaddedValues::in_history(const std::string& value) const {
  std::string number = value.substr(0, value.find_first_not_of("0123456789"));
  if (number.empty()) return fmt::format("a damaged value of {} bytes", value.size());
  const std::string written = on_wire(number);
  if (value == written) return number;
  if (value.size() != written.size()) {
    return fmt::format("the value {} with {} bytes instead of {}", number, value.size(),
                       written.size());
  }
  return fmt::format("the value {} with damage at byte {} of {}", number,
                     std::ranges::mismatch(value, written).in1 - value.begin(), value.size());
}

class StoreWorkload : public GeneratedWorkload {
 public:
  StoreWorkload(const Setting& setting, MakeStore make_store)
      : setting_(setting),
        make_store_(make_store),
        history_(setting.context, setting.machine, setting.client),
        values_(setting.client.store) {
    history_.tell_writes_to(setting.on_write);
  }

  std::unique_ptr<Session> open(Env& env, std::size_t session) override {
    const StoreRequests& requests = setting_.client.store;
    std::vector<StoreHistory::Link> links;
    for (const std::string& server : servers_of_session(requests, session)) {
      links.push_back({.server = server, .store = connect(env, server)});
    }
    return std::make_unique<StoreSession>(history_, env, session, std::move(links));
  }
  void begin_last_look() override {
    values_.stop();
    history_.begin_last_look();
  }
  void check() override { history_.check(); }

  void read_all(Env& env, std::size_t session, const std::function<bool()>& goes_on) override {
    history_.read_all(*connect(env, setting_.server(session)), session, env, goes_on);
  }

  void write_burst(Env& env, const std::string& server,
                   const std::function<bool()>& goes_on) override {
    constexpr std::size_t kKeys = 64;
    constexpr std::size_t kMostBytes = 1000;
    const StoreRequests& requests = setting_.client.store;
    const auto store = make_store_(env, requests, server);
    for (std::size_t failures = 0; failures < requests.servers.size() && goes_on();) {
      checker::Operation write;
      write.kind = checker::Kind::write;
      write.key = fmt::format("{}-b{}", setting_.client.host.name, ++burst_writes_ % kKeys);
      write.value = padded_to(std::min(requests.value_bytes, kMostBytes), "0");
      if (!store->attempt(write, Deadline::in(env.clock, kPatience)).empty()) ++failures;
    }
  }

 private:
  std::unique_ptr<Store> connect(Env& env, const std::string& server) {
    return values_.around(make_store_(env, setting_.client.store, server));
  }

  class StoreSession : public Session {
   public:
    StoreSession(StoreHistory& history, Env& env, std::size_t number,
                 std::vector<StoreHistory::Link> links)
        : history_(history), env_(env), number_(number), links_(std::move(links)) {}

    Trouble attempt() override { return history_.ask(links_, number_, env_); }
    FinalStep finish() override { return history_.finish(links_, number_, env_); }

   private:
    StoreHistory& history_;
    Env& env_;
    const std::size_t number_;
    const std::vector<StoreHistory::Link> links_;
  };

  const Setting setting_;
  const MakeStore make_store_;
  StoreHistory history_;
  PaddedValues values_;
  std::size_t burst_writes_ = 0;
};

}  // namespace

std::string GeneratedWorkload::Setting::session_name(std::size_t session) const {
  return fmt::format("{}.{}", client.host.name, session + 1);
}

sim::ChoiceStream& GeneratedWorkload::Setting::next_choices(std::size_t session) const {
  sim::ChoiceStream& choices =
      context.choices.stream(stream_name(sim::StreamKind::client, session_name(session)));
  choices.begin_item();
  return choices;
}

const std::string& GeneratedWorkload::Setting::server(std::size_t session) const {
  return client.store.servers[session % client.store.servers.size()];
}

std::uint64_t GeneratedWorkload::Setting::trace_request(const std::string& what,
                                                        const std::string& server) const {
  return scenarios::trace_call(machine, what, server.substr(0, server.rfind(':')));
}

std::unique_ptr<GeneratedWorkload> make_store_workload(const GeneratedWorkload::Setting& setting,
                                                       MakeStore make_store) {
  return std::make_unique<StoreWorkload>(setting, make_store);
}

}  // namespace keelson::programs
