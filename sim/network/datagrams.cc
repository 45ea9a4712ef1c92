// Tested by tests/sim/kernel/network_faults_test.cc.
#include "sim/network/datagrams.h"

#include <fmt/format.h>

#include <utility>

#include "core/base/check.h"
#include "sim/machine.h"
#include "sim/network/sim_network.h"
#include "sim/stream_table.h"
#include "sim/world.h"

namespace keelson::sim {

namespace {

// A sender never waits for the network, so the network drops what is beyond this, as a switch does.
constexpr std::size_t kDatagramBytesLimit = 64 << 20;

std::size_t weight_of(const Datagram& datagram) {
  return sizeof datagram + datagram.payload.size();
}

void trace_datagram(World& world, const Host& at, Kind kind, const Datagram& datagram,
                    std::string_view what) {
  CHECK(at.machine != nullptr);
  const std::uint64_t hash = hash64(datagram.payload, hash64(what, datagram.to_port));
  world.trace().record(at.machine->index(), kind, hash, [&] {
    return fmt::format("datagram {}:{}>{}:{} of {} bytes {}", datagram.from, datagram.from_port,
                       datagram.to, datagram.to_port, datagram.payload.size(), what);
  });
}

}  // namespace

void Datagrams::attach(const std::string& machine, DatagramReceiver& receiver) {
  receivers_[machine].push_back(&receiver);
}

void Datagrams::detach(const std::string& machine, DatagramReceiver& receiver) {
  const std::size_t removed = std::erase(receivers_[machine], &receiver);
  CHECK(removed == 1);
}

void Datagrams::send(Datagram datagram) {
  World& world = network_.world();
  const Host& from = network_.host(datagram.from);
  const Host& to = network_.host(datagram.to);
  CHECK(&from != &to);
  Link& link = network_.link(from, to);
  ++link.counters().messages;
  link.counters().bytes += datagram.payload.size();

  enum Fate : std::uint8_t { sent, lost, duplicated };
  std::uint64_t fate = sent;
  if (const std::uint32_t share = link.conditions().loss_per_million; share > 0) {
    const std::string stream =
        stream_name(StreamKind::network, fmt::format("{}>{}/datagram", from.name, to.name));
    fate = world.choices().stream(stream).rarely(std::min(2 * share, 1'000'000U), duplicated + 1);
  }
  constexpr std::string_view kWords[] = {"is sent", "is lost", "is duplicated"};
  trace_datagram(world, from, Kind::net_send, datagram, kWords[fate]);
  if (fate != sent) {
    const std::string_view kind = fate == lost ? "net.loss" : "net.duplicate";
    world.ledger().injected(kind);
    world.ledger().effective(kind);
  }
  if (fate == duplicated) launch(from, to, {.datagram = datagram});
  if (fate != lost) launch(from, to, {.datagram = std::move(datagram)});
}

void Datagrams::launch(const Host& from, const Host& to, Packet packet) {
  Link& link = network_.link(from, to);
  if (link.is_cut()) return link.count_cut_effect();
  if (bytes_under_way_ > kDatagramBytesLimit) return;
  World& world = network_.world();
  const TrueTime arrives = link.arrival(world.now(), packet.datagram.payload.size(), world.now());
  bytes_under_way_ += weight_of(packet.datagram);
  under_way_.emplace(next_number_, std::move(packet));
  world.events().schedule(arrives, *this, next_number_++);
}

void Datagrams::on_event(std::uint64_t number) {
  auto entry = under_way_.extract(number);
  CHECK(!entry.empty());
  Packet& packet = entry.mapped();
  CHECK(bytes_under_way_ >= weight_of(packet.datagram));
  bytes_under_way_ -= weight_of(packet.datagram);
  const Host& from = network_.host(packet.is_refusal ? packet.datagram.to : packet.datagram.from);
  const Host& to = network_.host(packet.is_refusal ? packet.datagram.from : packet.datagram.to);
  Link& link = network_.link(from, to);
  if (link.is_cut()) return link.count_cut_effect();
  if (to.is_on) deliver(from, to, std::move(packet));
}

void Datagrams::deliver(const Host& from, const Host& to, Packet packet) {
  trace_datagram(network_.world(), to, Kind::net_deliver, packet.datagram,
                 packet.is_refusal ? "was refused" : "arrives");
  bool is_taken = false;
  for (DatagramReceiver* const receiver : receivers_[to.name]) {
    if (packet.is_refusal) {
      receiver->on_refused(packet.datagram);
    } else if (receiver->on_datagram(packet.datagram)) {
      is_taken = true;
    }
  }
  to.machine->touch();
  if (is_taken || packet.is_refusal || packet.datagram.group != 0) return;
  packet.is_refusal = true;
  launch(to, from, std::move(packet));
}

}  // namespace keelson::sim
