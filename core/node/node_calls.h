// Node::Calls: calls of one kind to the peers. The first byte says who answers them.
#pragma once

#include <memory>

#include "core/node/node.h"

namespace keelson {

class Node::Calls : public kv::PeerCaller {
 public:
  enum class Kind : char {
    forwarded = 1,
    founding = 2,
    admin = 3,
    placement = 4,
    sibling = 5,
    recovery = 12,
    scrub = 13,
    value = 14,
    replacement = 15,
    shape = 20,
    readiness = 21,
    admission = 22,
    wakeup = 30,
    secrets = 40,
  };

  Calls(const std::unique_ptr<raft::Transport>& transport, Kind kind)
      : transport_(transport), kind_(kind) {}

  Result<Bytes> call(NodeId to, BytesView request, Deadline deadline) override {
    Bytes bytes(1, static_cast<char>(kind_));
    bytes += request;
    return transport_->call(to, bytes, deadline);
  }

 private:
  const std::unique_ptr<raft::Transport>& transport_;
  const Kind kind_;
};

}  // namespace keelson
