// Tested by tests/scenarios/programs/stores_test.py.
#include "scenarios/protocols/base/generated_workload.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/protocols/base/padded_values.h"
#include "scenarios/protocols/base/store.h"
#include "scenarios/protocols/base/store_history.h"
#include "scenarios/stage/client_trace.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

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

  class StoreSession : public TypedSession {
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
