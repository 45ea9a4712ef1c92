// Tested by tests/scenarios/programs/test_tactics.py.
#include "scenarios/programs/run/deployment/storm/hearing_order.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "core/base/bytes.h"
#include "scenarios/base/words.h"
#include "sim/machine.h"
#include "sim/network/sim_network.h"
#include "sim/stream_table.h"

namespace keelson::programs {

void HearingOrder::before_pause(const sim::Machine& machine, const scenarios::FaultAction& action) {
  if (machine.is_running()) delay(streams_into(machine), action, world_.now() + action.duration);
}

std::vector<HearingOrder::Incoming> HearingOrder::streams_into(const sim::Machine& machine) const {
  std::vector<Incoming> streams;
  for (sim::Wire* const wire : world_.network().wires_between_machines()) {
    for (const std::size_t end : {std::size_t{0}, std::size_t{1}}) {
      if (wire->end(end).host->machine == &machine) streams.push_back({wire, end});
    }
  }
  return streams;
}

bool HearingOrder::is_from_client(const Incoming& stream) const {
  return std::ranges::count(clients_, stream.wire->end(1 - stream.reader).host->machine) > 0;
}

// Linux lists sockets in the order in which they became readable. So the peers' streams that stay
// silent early in the pause come after those whose messages were under way.
void HearingOrder::hear_newer_streams_last(const sim::Machine& machine, sim::TrueTime from,
                                           Duration span) {
  world_.at(world_.now() + (from - world_.now()) / 16, [this, &machine, from, span] {
    if (!machine.is_paused()) return;
    for (const Incoming& stream : streams_into(machine)) {
      sim::Pipe& pipe = stream.wire->into(stream.reader);
      if (is_from_client(stream) || pipe.has_under_way()) continue;
      pipe.pace(from + span / 2, span / 16, from + span);
    }
  });
}

void HearingOrder::await_broadcast(const sim::Machine& machine, Duration limit,
                                   std::function<void()> then) {
  std::set<std::size_t> peers;
  for (const Incoming& stream : streams_into(machine)) {
    const std::size_t peer = 1 - stream.reader;
    if (is_from_client(stream) || !stream.wire->into(peer).has_under_way()) continue;
    peers.insert(stream.wire->end(peer).host->machine->index());
  }
  if (peers.size() >= 2 || limit <= Duration::zero()) return then();
  constexpr Duration kStep = std::chrono::microseconds(50);  // Less than a link's usual delay.
  world_.at(world_.now() + kStep, [this, &machine, left = limit - kStep, then = std::move(then)] {
    await_broadcast(machine, left, then);
  });
}

void HearingOrder::before_healing(const scenarios::FaultAction& action) {
  std::vector<Incoming> streams;
  for (sim::Wire* const wire : world_.network().wires_between_machines()) {
    for (const std::size_t end : {std::size_t{0}, std::size_t{1}}) {
      sim::Pipe& pipe = wire->into(end);
      if (pipe.is_stalled() && pipe.link().is_cut()) streams.push_back({wire, end});
    }
  }
  delay(streams, action, world_.now());
}

void HearingOrder::delay(const std::vector<Incoming>& streams, const scenarios::FaultAction& action,
                         sim::TrueTime from) {
  using namespace std::chrono_literals;
  const Duration spare = longest_fault_ - action.duration;
  if (streams.size() < 2 || spare < 1ms) return;
  // The fault's time names the stream, so leaving one fault out changes no other.
  sim::ChoiceStream& stream = world_.choices().stream(stream_name(
      sim::StreamKind::hearing_order, fmt::format("{}/{}", name_of(action.kind), action.at / 1ms)));
  constexpr std::uint64_t kOrders = 1 << 12;
  const std::uint64_t order = stream.rarely(is_on_ ? 800'000 : 1, kOrders);
  if (order == 0) return;
  constexpr Duration kSpans[] = {4ms, 40ms, 200ms, 1s};
  const Duration span = std::min(kSpans[order % std::size(kSpans)], spare) / 1ms * 1ms;
  // A machine is most likely to answer wrongly before it has heard its peers' news.
  const auto from_clients =
      std::ranges::count_if(streams, [this](const Incoming& each) { return is_from_client(each); });
  const bool are_clients_first =
      order / std::size(kSpans) % 2 == 1 && from_clients > 0 && from_clients < std::ssize(streams);
  if (are_clients_first && action.kind == scenarios::FaultKind::pause) {
    hear_newer_streams_last(*streams[0].wire->end(streams[0].reader).host->machine, from, span);
  }
  for (const Incoming& incoming : streams) {
    const auto& [wire, reader] = incoming;
    const sim::Wire::End& one = wire->end(reader);
    const sim::Wire::End& other = wire->end(1 - reader);
    const std::uint64_t bits = hash64(
        fmt::format("{}:{}>{}:{}", other.host->name, other.port, one.host->name, one.port), order);
    const auto part = [&](int shift) { return static_cast<std::int64_t>(bits >> shift & 63); };
    const bool is_heard_first = are_clients_first ? is_from_client(incoming) : part(0) < 16;
    if (is_heard_first) continue;
    wire->into(reader).pace(from + span / 256 * part(8), span / 512 * part(16), from + span);
  }
  world_.trace().remark(fmt::format("when {} ends, connections are heard up to {} late",
                                    name_of(action.kind), scenarios::say(span)));
}

}  // namespace keelson::programs
