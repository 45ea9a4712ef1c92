// Tested by tests/scenarios/programs/stores_test.py.
#include "scenarios/programs/workloads/generated_workload.h"

#include <fmt/format.h>

#include "scenarios/programs/store.h"
#include "scenarios/programs/witness.h"
#include "scenarios/stage/client_trace.h"

namespace keelson::programs {

namespace {

// Reads and writes of keys, or a queue. They must be linearizable.
class StoreWorkload : public GeneratedWorkload {
 public:
  explicit StoreWorkload(const Setting& setting)
      : setting_(setting), witness_(setting.context, setting.machine, setting.client) {}

  std::unique_ptr<Session> open(Env& env, std::size_t session) override {
    const StoreRequests& requests = setting_.client.store;
    auto store = find_protocol(requests.protocol)->make(env, requests, setting_.server(session));
    return std::make_unique<StoreSession>(witness_, env, session, std::move(store));
  }
  void begin_last_look() override { witness_.begin_last_look(); }
  void check() override { witness_.judge(); }

 private:
  class StoreSession : public Session {
   public:
    StoreSession(Witness& witness, Env& env, std::size_t number, std::unique_ptr<Store> store)
        : witness_(witness), env_(env), number_(number), store_(std::move(store)) {}

    std::string ask() override { return witness_.ask(*store_, number_, env_); }

   private:
    Witness& witness_;
    Env& env_;
    const std::size_t number_;
    const std::unique_ptr<Store> store_;
  };

  const Setting setting_;
  Witness witness_;
};

}  // namespace

std::string GeneratedWorkload::Setting::session_name(std::size_t session) const {
  return fmt::format("{}.{}", client.host.name, session + 1);
}

sim::ChoiceStream& GeneratedWorkload::Setting::next_choices(std::size_t session) const {
  sim::ChoiceStream& choices = context.choices.stream("client/" + session_name(session));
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

std::unique_ptr<GeneratedWorkload> make_workload(const GeneratedWorkload::Setting& setting) {
  const std::string& model = setting.client.store.model;
  if (model == "set") return make_set_workload(setting);
  if (model == "list-append") return make_list_workload(setting);
  if (model == "watch") return make_watch_workload(setting);
  if (model == "lease") return make_lease_workload(setting);
  return std::make_unique<StoreWorkload>(setting);
}

}  // namespace keelson::programs
