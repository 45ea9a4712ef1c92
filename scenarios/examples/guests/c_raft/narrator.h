// ServerNarrator: tells a person what C-Raft's servers say to each other, and who leads.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "scenarios/base/narrator.h"
#include "scenarios/examples/guests/c_raft/server.h"

namespace keelson::c_raft {

class ServerNarrator : public scenarios::Narrator {
 public:
  // A server's process has begun, or has ended (null).
  void runs(std::uint32_t machine, const Server* server) { servers_[machine] = server; }

  void hear(const sim::Machine& from, const sim::Machine& to, std::uint64_t connection,
            BytesView written, std::uint64_t end,
            const std::function<void(const scenarios::HeardMessage&)>& tell) override;
  void look_at(const sim::Machine& node,
               const std::function<void(const scenarios::NodeState&)>& tell) override;
  bool tells_everything() const override { return false; }

 private:
  std::map<std::uint32_t, const Server*> servers_;
  // By connection and the writer's index: what was written of a frame that is not whole.
  std::map<std::pair<std::uint64_t, std::uint32_t>, Bytes> partial_;
};

}  // namespace keelson::c_raft
