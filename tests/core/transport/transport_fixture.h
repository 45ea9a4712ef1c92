// Two nodes that have a transport and nothing else, in a simulated world.
#pragma once

#include <gtest/gtest.h>

#include <array>
#include <vector>

#include "core/transport/transport.h"
#include "sim/choices.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::raft {

struct Received {
  NodeId from;
  GroupId group;
  Message message;
};

// A node that has a transport and nothing else: it keeps messages and answers calls in upper case.
class Endpoint : public TransportHandler {
 public:
  Endpoint(Env& env, TransportOptions options, const Address& listen)
      : env_(env), transport(env, std::move(options), *this) {
    CHECK(transport.start(listen).has_value());
  }

  void on_message(NodeId from, Incarnation, GroupId group, const Message& message) override {
    received.push_back({from, group, message});
  }
  void on_foreign_peer() override { ++foreign_peers_seen; }
  void on_refused(NodeId, Incarnation, bool may_use_leases) override {
    refuser_may_use_leases = may_use_leases;
  }
  Bytes on_call(NodeId, Bytes request) override {
    if (request == "slow") env_.scheduler.sleep_for(std::chrono::seconds(2));
    if (request == "long") return Bytes(5000, 'L');
    for (char& c : request) c = static_cast<char>(c >= 'a' && c <= 'z' ? c - 32 : c);
    return request;
  }

 private:
  Env& env_;

 public:
  std::vector<Received> received;
  int foreign_peers_seen = 0;
  std::optional<bool> refuser_may_use_leases;
  Transport transport;
};

class TransportTest : public testing::Test {
 protected:
  TransportTest() : choices_(1), world_(choices_) {
    for (std::size_t number = 1; number <= 2; ++number) add(number);
  }
  ~TransportTest() override {
    for (const auto& machine : world_.machines()) machine->kill();
  }

  // `given` says what differs from the others.
  void add(std::size_t number, const TransportOptions& given = {}) {
    (void)world_.add_machine("n" + std::to_string(number));
    start(number, given);
  }
  void start(std::size_t number, const TransportOptions& given) {
    machine(number).start([this, number, given](Env& env) {
      TransportOptions options = given;
      options.self = NodeId(number);
      options.cluster_id = "cluster";
      for (std::size_t peer = 1; peer <= 2; ++peer) {
        if (peer != number) options.peers[NodeId(peer)] = address(peer);
      }
      Endpoint endpoint(env, std::move(options), address(number));
      struct Place {
        Endpoint*& place;
        ~Place() { place = nullptr; }
      } place{endpoints_[number - 1]};
      place.place = &endpoint;
      (void)env.stop_requested.wait(Deadline::never());
    });
  }
  static Address address(std::size_t number) { return "n" + std::to_string(number) + ":7000"; }
  // On a fiber of the node's own process, as a node's loop would.
  void set_peer(std::size_t on, std::size_t peer, const Address& where) {
    machine(on).spawn("set peer", [this, on, peer, where](Env&) {
      endpoint(on).transport.set_peer(NodeId(peer), where);
    });
  }
  void forget_peer(std::size_t on, std::size_t peer) {
    machine(on).spawn("forget peer",
                      [this, on, peer](Env&) { endpoint(on).transport.forget_peer(NodeId(peer)); });
  }
  Endpoint& endpoint(std::size_t number) { return *endpoints_.at(number - 1); }
  sim::Machine& machine(std::size_t number) { return world_.machine("n" + std::to_string(number)); }
  bool connected(std::size_t from, std::size_t to) {
    return endpoints_[from - 1] != nullptr && endpoint(from).transport.is_connected(NodeId(to));
  }
  bool connect() {
    return world_.run_until([this] { return connected(1, 2) && connected(2, 1); },
                            world_.now() + std::chrono::seconds(10));
  }
  Message ping() const { return RequestVoteReply{.term = Term(7), .vote_granted = true}; }

  // Sends as a node does: on a fiber of its own process.
  void send(std::size_t from, std::size_t to, GroupId group) {
    machine(from).spawn("sender", [this, from, to, group](Env&) {
      endpoint(from).transport.send(NodeId(to), group, ping());
    });
  }

  // Calls n2 from a fiber of n1; the result is there when the call has returned.
  void call(Bytes request, Duration patience, std::optional<Result<Bytes>>& result) {
    machine(1).spawn("caller", [this, request, patience, &result](Env& env) {
      result = endpoint(1).transport.call(NodeId(2), request, Deadline::in(env.clock, patience));
    });
  }

  sim::Choices choices_;
  sim::World world_;
  std::array<Endpoint*, 3> endpoints_{};
};

}  // namespace keelson::raft
