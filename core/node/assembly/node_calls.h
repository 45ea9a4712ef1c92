// NodeCalls: the calls between the parts of two nodes. The first byte says which part answers.
#pragma once

#include <functional>
#include <map>

#include "core/coordinator/group_client.h"
#include "core/transport/transport.h"

namespace keelson {

enum class CallKind : char {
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

class NodeCalls {
 public:
  using Answer = std::function<Bytes(NodeId from, BytesView request)>;

  // `transport` must live whenever a call is made.
  explicit NodeCalls(raft::Transport& transport) : transport_(transport) {}

  // The result lives as long as this object.
  kv::PeerCaller& caller(CallKind kind) {
    return callers_.try_emplace(kind, transport_, kind).first->second;
  }

  void answer_with(CallKind kind, Answer answer) { answers_[kind] = std::move(answer); }
  template <typename Part>
  void route_to(CallKind kind, Part& part) {
    answer_with(kind, [&part](NodeId from, BytesView request) {
      if constexpr (requires { part.serve(from, request); }) {
        return part.serve(from, request);
      } else {
        return part.serve(request);
      }
    });
  }

  // The reply is empty while the part has not started. Its caller takes that for a failure.
  Bytes answer(NodeId from, BytesView request) const {
    if (request.empty()) return {};
    const auto found = answers_.find(static_cast<CallKind>(request.front()));
    return found == answers_.end() ? Bytes() : found->second(from, request.substr(1));
  }

 private:
  class Caller : public kv::PeerCaller {
   public:
    Caller(raft::Transport& transport, CallKind kind) : transport_(transport), kind_(kind) {}

    Result<Bytes> call(NodeId to, BytesView request, Deadline deadline) override {
      Bytes bytes(1, static_cast<char>(kind_));
      bytes += request;
      return transport_.call(to, bytes, deadline);
    }

   private:
    raft::Transport& transport_;
    const CallKind kind_;
  };

  raft::Transport& transport_;
  std::map<CallKind, Caller> callers_;
  std::map<CallKind, Answer> answers_;
};

}  // namespace keelson
