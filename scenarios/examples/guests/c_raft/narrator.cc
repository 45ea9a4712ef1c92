#include "scenarios/examples/guests/c_raft/narrator.h"

#include <fmt/format.h>

#include "sim/machine.h"

namespace keelson::c_raft {

namespace {

using scenarios::HeardMessage;
using scenarios::MessageKind;
using scenarios::Role;

// The numbers of a message, behind the sender's name: messages.cc has their order.
HeardMessage describe(std::uint64_t type, BytesView rest) {
  const auto number = [&](std::size_t nth) {
    return rest.size() >= 8 * (nth + 1) ? read_u64(rest.substr(8 * nth)) : 0;
  };
  HeardMessage heard{.group = 0, .term = number(0), .text = {}};
  switch (type) {
    case RAFT_IO_APPEND_ENTRIES:
      heard.kind = number(4) == 0 ? MessageKind::heartbeat : MessageKind::append;
      heard.text = fmt::format("term {}, {} entries after {} of term {}, commit {}", number(0),
                               number(4), number(1), number(2), number(3));
      break;
    case RAFT_IO_APPEND_ENTRIES_RESULT:
      heard.kind = MessageKind::append_reply;
      heard.text = fmt::format("term {}, rejected {}, last {}", number(0), number(1), number(2));
      break;
    case RAFT_IO_REQUEST_VOTE:
      heard.kind = number(5) != 0 ? MessageKind::pre_vote : MessageKind::vote;
      heard.text = fmt::format("term {}, last {} of term {}", number(0), number(2), number(3));
      break;
    case RAFT_IO_REQUEST_VOTE_RESULT:
      heard.kind = MessageKind::vote_reply;
      heard.text = fmt::format("term {}, {}", number(0), number(1) != 0 ? "granted" : "refused");
      break;
    case RAFT_IO_INSTALL_SNAPSHOT:
      heard.kind = MessageKind::snapshot;
      heard.text = fmt::format("term {}, up to {} of term {}", number(0), number(1), number(2));
      break;
    case RAFT_IO_TIMEOUT_NOW:
      heard.kind = MessageKind::timeout_now;
      break;
  }
  return heard;
}

}  // namespace

void ServerNarrator::hear(const sim::Machine& from, const sim::Machine&, std::uint64_t connection,
                          BytesView written, std::uint64_t end,
                          const std::function<void(const HeardMessage&)>& tell) {
  Bytes& partial = partial_[{connection, from.index()}];
  partial += written;
  std::uint64_t position = end - partial.size();
  while (partial.size() >= 8 && partial.size() - 8 >= read_u64(partial)) {
    const std::uint64_t length = read_u64(partial);
    position += 8 + length;
    Reader in(BytesView(partial).substr(8, length));
    const std::uint64_t type = *in.number();
    (void)*in.number();
    (void)*in.bytes();
    HeardMessage heard = describe(type, in.rest());
    heard.end = position;
    tell(heard);
    partial.erase(0, 8 + length);
  }
}

void ServerNarrator::look_at(const sim::Machine& node,
                             const std::function<void(const scenarios::NodeState&)>& tell) {
  const Server* const server = servers_[node.index()];
  if (server == nullptr) return;
  const raft& state = server->state();
  if (state.state == RAFT_UNAVAILABLE) return;
  const Role role = state.state == RAFT_LEADER      ? Role::leader
                    : state.state == RAFT_CANDIDATE ? Role::candidate
                                                    : Role::follower;
  tell({.role = role,
        .term = state.current_term,
        .leader = role == Role::leader     ? state.id
                  : role == Role::follower ? state.follower_state.current_leader.id
                                           : 0,
        .vote = state.voted_for,
        .commit = state.commit_index,
        .applied = state.last_applied,
        .last = state.last_stored});
}

}  // namespace keelson::c_raft
