// AimedResets: the fault `aimed_reset`. It drops one request or one reply between two machines, and
// resets that connection. The client cannot tell whether its request was carried out.
//
// The end that has connected is the client. What it writes after a reply is the next request.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/programs/run/deployment/storm/aimed_faults.h"
#include "sim/network/sim_network.h"

namespace keelson::programs {

class AimedResets final : private sim::NetworkTap {
 public:
  // Create it when the storm begins. `is_occasional` turns it on although the file has not named
  // it. The references outlive this object.
  AimedResets(Deployment& deployment, const scenarios::Nemesis& nemesis, const Roles& roles,
              ScriptWriter& writer, bool is_occasional);
  ~AimedResets() override;
  AimedResets(const AimedResets&) = delete;
  AimedResets& operator=(const AimedResets&) = delete;

  void await(AimedFaults::Awaited awaited) { awaited_ = std::move(awaited); }

  // Returns a sentence for each strike so far.
  const std::vector<std::string>& losses() const { return losses_; }

  struct Victim {
    sim::TrueTime reset_at;
    bool has_gone_on = false;  // A server has replied to it since.
  };
  // Returns the last strike at a connection that this machine has opened.
  std::optional<Victim> last_strike_at(const std::string& client) const;

 private:
  struct Dialogue {
    sim::Wire* wire = nullptr;  // Null if the fault spares this connection.
    std::size_t node = 0;       // The server, or the client if faults spare the server.
    std::string request = {};   // The name of the request that waits for its reply.
  };
  struct Visits {
    std::int64_t count = 0;
    sim::TrueTime last_at;
  };

  void on_write(const sim::Machine& from, const sim::Machine& to, std::uint64_t connection,
                BytesView bytes) override;
  void on_read(const sim::Machine&, const sim::Machine&, std::uint64_t, BytesView) override {}

  Dialogue dialogue_on(std::uint64_t connection) const;
  void visit(Dialogue& dialogue, bool is_reply);
  bool is_awaited(const Dialogue& dialogue, bool is_reply);
  std::uint32_t rate_per_million(const std::string& request, bool is_reply,
                                 std::int64_t visits) const;
  void strike(Dialogue& dialogue, bool is_reply, const Visits& visits);

  const System& system_;
  sim::World& world_;
  const scenarios::Nemesis& nemesis_;
  const Roles& roles_;
  ScriptWriter& writer_;
  const sim::TrueTime began_;
  const bool is_on_;
  std::map<std::uint64_t, Dialogue> dialogues_;  // By connection.
  std::map<std::string, Visits> sites_;          // By "db after COMMIT".
  std::map<std::string, Victim> victims_;        // By machine.
  std::vector<std::string> losses_;
  std::optional<AimedFaults::Awaited> awaited_;
};

}  // namespace keelson::programs
