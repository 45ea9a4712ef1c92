// Narrator: explains a system to whoever records a run for a person: which machines are the
// system's own, what its octets say, and what its nodes are at. Nothing it does is seen by the run,
// which is the same without it.
//
// A run without a narrator is shown, too: every machine is a node then, and octets that are text
// speak for themselves. Override what your system can say better:
//
//   class KeyValueNarrator : public keelson::scenarios::Narrator {
//     bool is_node(const keelson::sim::Machine& machine) const override {
//       return machine.name() != "client";
//     }
//   };
//   void run(keelson::scenarios::RunContext& context) {
//     KeyValueNarrator narrator;
//     const keelson::scenarios::Narration narration(context, narrator);
//     ...
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"

namespace keelson::sim {
class Machine;
}

namespace keelson::scenarios {

// What consensus algorithms say to each other; a message of another sort is `call` or `bytes`.
enum class MessageKind : std::uint8_t {
  heartbeat,  // An append without entries.
  append,
  append_reply,
  pre_vote,
  pre_vote_reply,
  vote,
  vote_reply,
  snapshot,
  snapshot_reply,
  timeout_now,
  call,  // Requests between nodes that are not Raft's own.
  call_reply,
  session,  // Hello, proof, ping.
  http,
  bytes,  // Of a protocol that is not known here.
};
constexpr std::size_t kMessageKinds = 15;
// "AppendEntries", "pre-vote".
std::string_view name_of(MessageKind kind);

// A message whose last octet was written.
struct HeardMessage {
  MessageKind kind = MessageKind::bytes;
  std::int32_t group = -1;  // Of consensus; -1: none.
  std::uint64_t term = 0;
  std::uint64_t end = 0;  // How many octets its stream has up to its last one.
  std::string text;
};

enum class Role : std::uint8_t { gone, starting, follower, pre_candidate, candidate, leader };
std::string_view name_of(Role role);

// What a node is in a group at this moment.
struct NodeState {
  std::int32_t group = 0;
  Role role = Role::follower;
  std::uint64_t term = 0;
  std::uint64_t leader = 0;  // A node's number; 0: it knows of none.
  std::uint64_t vote = 0;    // In this term, as far as it was heard; 0: none.
  std::uint64_t commit = 0;
  std::uint64_t applied = 0;
  std::uint64_t last = 0;
  std::string_view configuration = {};  // For people. Valid during the call that tells it.
};

class Narrator {
 public:
  virtual ~Narrator() = default;

  // Whether the machine belongs to the system, and not to its clients.
  virtual bool is_node(const sim::Machine& machine) const;

  // `written` are the next octets of what `from` writes to `to` on this connection, both of them
  // nodes; `end` is how many there were, these included. Tells of each message that ends in them.
  virtual void hear(const sim::Machine& from, const sim::Machine& to, std::uint64_t connection,
                    BytesView written, std::uint64_t end,
                    const std::function<void(const HeardMessage&)>& tell);

  // Tells what a running node is now, in each of its groups; nothing for a system without roles.
  virtual void look_at(const sim::Machine& node, const std::function<void(const NodeState&)>& tell);

  // Whether the story of a failure in words has every message and every line that nodes log. A
  // system that says much is better told by who leads.
  virtual bool tells_everything() const { return true; }

  // These sentences tell the reader of a page what its rows are.
  virtual std::string describe_rows() const { return {}; }
};

// The first line if it is text that a person can read, else "12 bytes".
std::string to_readable(BytesView bytes);

}  // namespace keelson::scenarios
