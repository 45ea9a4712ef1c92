// Tested by tests/scenarios/programs/test_alive.py.
#include "sim/kernel/calls/peer_errors.h"

#include <sys/syscall.h>

#include <algorithm>
#include <optional>

#include "sim/kernel/core/kernel.h"
#include "sim/kernel/network/inet_socket.h"
#include "sim/kernel/network/interfaces.h"
#include "sim/kernel/network/network_stack.h"
#include "sim/kernel/tracing/memory.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

using posix::kSilenceOfPeer;
using SilentPeer = posix::Exit::SilentPeer;

// A program that gives up takes no longer than this to end.
constexpr Duration kTimeToGiveUp = std::chrono::seconds(2);
// A program that ends so soon after a message has ended for that message.
constexpr Duration kTimeToReact = std::chrono::milliseconds(10);

constexpr long kReceivingCalls[] = {SYS_read,     SYS_readv,  SYS_recvfrom, SYS_recvmsg,
                                    SYS_recvmmsg, SYS_accept, SYS_accept4};
constexpr long kSendingCalls[] = {SYS_write, SYS_writev, SYS_sendto, SYS_sendmsg, SYS_sendmmsg};
constexpr Outcome kErrorsOfPeer[] = {-ECONNREFUSED, -ECONNRESET,   -ECONNABORTED, -EPIPE,
                                     -ETIMEDOUT,    -EHOSTUNREACH, -ENETUNREACH};

// Returns the name of the peer's machine, or else its address. It lacks the port, because a peer
// may answer over a connection of its own.
Bytes peer_of(Kernel& kernel, const Socket& socket) {
  const auto* const inet = dynamic_cast<const InetSocket*>(&socket);
  if (inet == nullptr || inet->remote().address.is_loopback()) return kernel.machine.name();
  const IpAddress address = inet->remote().address;
  return kernel.network().interfaces().machine_at(address).value_or(Bytes(address.packed()));
}

// The wait has ended, but a subscriber may begin the next one without asking again.
void note_message(Job& job, const std::shared_ptr<Socket>& socket, const Bytes& peer,
                  sim::TrueTime now) {
  job.received_at = now;
  const auto is_its_question = [&](const auto& each) { return each.peer == peer && each.is_owed; };
  const bool was_asked = std::ranges::any_of(job.silences, is_its_question);
  if (!socket->first_input_at) socket->first_input_at = now;
  socket->has_answered |= was_asked && now - *socket->first_input_at > kSilenceOfPeer;
  socket->gets_news = !was_asked && now - socket->sent_at > kSilenceOfPeer;
  socket->is_one_way = socket->is_awaited = false;
  std::erase_if(job.silences, [&](const Job::Silence& each) {
    return each.peer == peer && (each.is_owed || socket->is_outgoing);
  });
  if (socket->is_outgoing) job.silences.push_back({socket, peer, now, false});
  job.silent_peers.erase(peer);
  if (job.unanswered && job.unanswered->peer == peer) job.unanswered.reset();
  if (job.failed_peer == peer) job.peer_error.clear();
}

// Logs and metrics get no answer.
void note_question(Job& job, const std::shared_ptr<Socket>& socket, const Bytes& peer,
                   sim::TrueTime at) {
  socket->sent_at = at;
  if (socket->is_one_way) return;
  const auto open = std::ranges::find_if(
      job.silences, [&](const Job::Silence& each) { return each.peer == peer && each.is_owed; });
  if (open == job.silences.end()) return job.silences.push_back({socket, peer, at});
  if (open->socket.lock() != socket || socket->has_answered || at - open->at <= kTimeToGiveUp)
    return;
  socket->is_one_way = true;
  open->is_owed = false;
  if (job.unanswered && job.unanswered->peer == peer) job.unanswered.reset();
}

void forget(Job& job, const std::shared_ptr<Socket>& socket) {
  std::erase_if(job.silences, [&](const auto& each) { return each.socket.lock() == socket; });
}

void note_connecting(Job& job, const std::shared_ptr<Socket>& socket, const Bytes& peer,
                     Outcome outcome, sim::TrueTime began) {
  forget(job, socket);
  socket->is_awaited = outcome == -EINPROGRESS || outcome == -EALREADY;
  if (socket->is_awaited) return note_question(job, socket, peer, began);
  if (outcome == 0 && std::ranges::count(job.silences, peer, &Job::Silence::peer) == 0)
    job.silences.push_back({socket, peer, began, false});
}

// An event loop watches all of its sockets, so there only the traffic tells that one is waited for,
// and that it does not just lie idle in a pool.
SilentPeer describe(const Job::Silence& silence, const Socket& socket, sim::TrueTime now) {
  using enum SilentPeer::Wait;
  const bool is_unused = !socket.first_input_at;
  const SilentPeer::Wait wait = silence.is_owed                          ? answer
                                : socket.gets_news                       ? news
                                : is_unused || socket.watchers().empty() ? input
                                                                         : unknown;
  // A program that has gone on sending, or expects nothing, was not held up by an older fault.
  const sim::TrueTime untroubled = wait == answer || wait == news ? socket.sent_at : now;
  return {.machine = silence.peer,
          .wait = wait,
          .began_at = silence.at,
          .since = {std::max(silence.at.ns, untroubled.ns - kTimeToGiveUp.count())},
          .is_new = !socket.is_one_way &&
                    (is_unused || silence.at - *socket.first_input_at <= kSilenceOfPeer)};
}

void note_long_silences(Job& job, sim::TrueTime now) {
  std::erase_if(job.silences, [](const Job::Silence& each) { return each.socket.expired(); });
  for (Job::Silence& each : job.silences) {
    if (now - each.at <= kSilenceOfPeer || each.until == now) continue;
    const std::shared_ptr<Socket> socket = each.socket.lock();
    if (socket->watchers().empty() && !socket->is_awaited) continue;
    each.until = now;
    each.seen = describe(each, *socket, now);
    // A long poll must not hide a later request that the program has just given up.
    const bool is_outranked = job.unanswered && job.unanswered->at > each.at &&
                              now - job.unanswered->until <= kTimeToGiveUp;
    if (each.is_owed && !is_outranked) job.unanswered = each;
    if (!each.is_owed) job.silent_peers.insert_or_assign(each.peer, each);
  }
}

}  // namespace

void note_waiting_for_peers(Thread& thread, const Arguments& call) {
  Job& job = thread.process.job;
  const sim::TrueTime now = thread.kernel.machine.world().now();
  note_long_silences(job, now);
  if (call.number != SYS_connect && std::ranges::count(kReceivingCalls, call.number) == 0) return;
  const auto socket = thread.process.descriptors.find_as<Socket>(call.as_int(0));
  if (!socket) return;
  socket->is_awaited = true;
  if (call.number != SYS_connect) return;
  socket->is_outgoing = true;
  job.silences.push_back({socket, "an unknown peer", now});
}

void note_answer_of_peer(Thread& thread, const Arguments& call, Outcome outcome,
                         sim::TrueTime began, const std::function<std::string(Outcome)>& say) {
  Job& job = thread.process.job;
  const sim::TrueTime now = thread.kernel.machine.world().now();
  note_long_silences(job, now);
  const bool receives = std::ranges::count(kReceivingCalls, call.number) > 0;
  const bool sends = std::ranges::count(kSendingCalls, call.number) > 0;
  if (!receives && !sends && call.number != SYS_connect && call.number != SYS_getsockopt) return;
  const auto socket = thread.process.descriptors.find_as<Socket>(call.as_int(0));
  // A program wakes its own event loop through a pair of sockets.
  if (!socket || (!socket->is_outgoing && dynamic_cast<InetSocket*>(socket.get()) == nullptr))
    return;
  const bool asks_for_error =
      call.number == SYS_getsockopt && call[1] == SOL_SOCKET && call[2] == SO_ERROR && outcome == 0;
  if (asks_for_error) outcome = -read_value<int>(thread.tracee(), call[3]).value_or(0);
  const Bytes peer = peer_of(thread.kernel, *socket);
  if (outcome > 0) job.heard_at = receives ? std::optional(now) : std::nullopt;
  if (outcome > 0 && receives) return note_message(job, socket, peer, now);
  if (!socket->is_outgoing) return;
  if (call.number == SYS_connect || (asks_for_error && !socket->first_input_at))
    note_connecting(job, socket, peer, outcome, began);
  // A full buffer makes a sender wait.
  if (sends && (outcome == -EAGAIN || now - began > kSilenceOfPeer)) socket->is_awaited = true;
  if (sends && outcome > 0) note_question(job, socket, peer, now);
  const bool has_failed = std::ranges::count(kErrorsOfPeer, outcome) > 0;
  if (has_failed || (receives && outcome == 0)) forget(job, socket);
  // A reply may well end with the end of its connection.
  const bool is_closed =
      receives && outcome == 0 && (!job.heard_at || now - *job.heard_at > kSilenceOfPeer);
  const bool is_late =
      (outcome == -EAGAIN || outcome == -EINPROGRESS) && now - began > kSilenceOfPeer;
  if (!is_closed && !is_late && !has_failed) return;
  job.peer_error = say(outcome);
  job.peer_error_at = now;
  job.failed_peer = peer;
}

void note_trouble_at_exit(Job& job, sim::TrueTime now) {
  const auto has_ended_for = [&](sim::TrueTime from, sim::TrueTime until) {
    return now - until <= kTimeToGiveUp &&
           (job.received_at <= from || now - job.received_at > kTimeToReact);
  };
  const auto note = [&](const Job::Silence& each) {
    if (has_ended_for(each.at, each.until)) job.exit.silent_peers.push_back(each.seen);
  };
  if (job.unanswered) note(*job.unanswered);
  for (const auto& [peer, silence] : job.silent_peers) note(silence);
  if (has_ended_for(job.peer_error_at, job.peer_error_at)) job.exit.peer_error = job.peer_error;
}

}  // namespace keelson::packaged
