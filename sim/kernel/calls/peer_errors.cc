// Tested by tests/scenarios/programs/test_alive.py.
#include "sim/kernel/calls/peer_errors.h"

#include <fmt/format.h>
#include <sys/syscall.h>

#include <algorithm>
#include <optional>

#include "sim/kernel/core/kernel.h"
#include "sim/kernel/network/inet_socket.h"
#include "sim/kernel/tracing/memory.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

// A healthy peer answers sooner.
constexpr Duration kSilenceOfPeer = std::chrono::milliseconds(100);
// A program that gives up takes no longer than this to end.
constexpr Duration kTimeToGiveUp = std::chrono::seconds(2);
// A program that ends so soon after a message has ended for that message.
constexpr Duration kTimeToReact = std::chrono::milliseconds(10);

constexpr long kReceivingCalls[] = {SYS_read,     SYS_readv,  SYS_recvfrom, SYS_recvmsg,
                                    SYS_recvmmsg, SYS_accept, SYS_accept4};
constexpr long kSendingCalls[] = {SYS_write, SYS_writev, SYS_sendto, SYS_sendmsg, SYS_sendmmsg};
constexpr Outcome kErrorsOfPeer[] = {-ECONNREFUSED, -ECONNRESET,   -ECONNABORTED, -EPIPE,
                                     -ETIMEDOUT,    -EHOSTUNREACH, -ENETUNREACH};

// It lacks the port, because a peer may answer over a connection of its own.
Bytes address_of_peer(const Socket& socket) {
  const auto* const inet = dynamic_cast<const InetSocket*>(&socket);
  return inet == nullptr ? Bytes() : Bytes(inet->remote().address.packed());
}

void note_message(Job& job, const Bytes& peer, sim::TrueTime now) {
  job.received_at = now;
  std::erase_if(job.questions, [&](const Job::Question& each) { return each.peer == peer; });
  if (job.unanswered && job.unanswered->peer == peer) job.unanswered.reset();
  if (job.failed_peer == peer) job.peer_error.clear();
}

void note_question(Job& job, const std::shared_ptr<Socket>& socket, sim::TrueTime at) {
  Bytes peer = address_of_peer(*socket);
  if (std::ranges::count(job.questions, peer, &Job::Question::peer) == 0)
    job.questions.push_back({socket, std::move(peer), at});
}

void note_open_questions(Job& job, sim::TrueTime now) {
  std::erase_if(job.questions, [](const Job::Question& each) { return each.socket.expired(); });
  for (const Job::Question& each : job.questions) {
    if (now - each.at <= kSilenceOfPeer) continue;
    job.unanswered = each;
    job.unanswered_until = now;
  }
}

}  // namespace

void note_waiting_for_peers(Thread& thread, const Arguments& call) {
  Job& job = thread.process.job;
  const sim::TrueTime now = thread.kernel.machine.world().now();
  note_open_questions(job, now);
  if (call.number != SYS_connect) return;
  const auto socket = thread.process.descriptors.find_as<Socket>(call.as_int(0));
  if (!socket) return;
  socket->is_outgoing = true;
  job.questions.push_back({socket, "an unknown peer", now});
}

void note_answer_of_peer(Thread& thread, const Arguments& call, Outcome outcome,
                         sim::TrueTime began, const std::function<std::string(Outcome)>& say) {
  Job& job = thread.process.job;
  const sim::TrueTime now = thread.kernel.machine.world().now();
  note_open_questions(job, now);
  const bool receives = std::ranges::count(kReceivingCalls, call.number) > 0;
  const bool sends = std::ranges::count(kSendingCalls, call.number) > 0;
  if (!receives && !sends && call.number != SYS_connect && call.number != SYS_getsockopt) return;
  const auto socket = thread.process.descriptors.find_as<Socket>(call.as_int(0));
  if (!socket) return;
  const bool asks_for_error =
      call.number == SYS_getsockopt && call[1] == SOL_SOCKET && call[2] == SO_ERROR && outcome == 0;
  if (asks_for_error) outcome = -read_value<int>(thread.tracee(), call[3]).value_or(0);
  if (outcome > 0) job.heard_at = receives ? std::optional(now) : std::nullopt;
  if (outcome > 0 && receives) return note_message(job, address_of_peer(*socket), now);
  if (!socket->is_outgoing) return;
  if (call.number == SYS_connect || asks_for_error) {
    std::erase_if(job.questions, [&](const auto& each) { return each.socket.lock() == socket; });
    if (outcome == -EINPROGRESS || outcome == -EALREADY) note_question(job, socket, began);
  }
  if (sends && outcome > 0) note_question(job, socket, now);
  // A reply may well end with the end of its connection.
  const bool is_closed =
      receives && outcome == 0 && (!job.heard_at || now - *job.heard_at > kSilenceOfPeer);
  const bool is_late =
      (outcome == -EAGAIN || outcome == -EINPROGRESS) && now - began > kSilenceOfPeer;
  if (!is_closed && !is_late && std::ranges::count(kErrorsOfPeer, outcome) == 0) return;
  job.peer_error = say(outcome);
  job.peer_error_at = now;
  job.failed_peer = address_of_peer(*socket);
}

std::string last_trouble_with_peer(const Job& job, sim::TrueTime now) {
  const auto has_ended_for = [&](sim::TrueTime from, sim::TrueTime until) {
    return now - until <= kTimeToGiveUp &&
           (job.received_at <= from || now - job.received_at > kTimeToReact);
  };
  if (!job.peer_error.empty() && has_ended_for(job.peer_error_at, job.peer_error_at))
    return job.peer_error;
  if (!job.unanswered || !has_ended_for(job.unanswered->at, job.unanswered_until)) return "";
  const std::int64_t ms = job.unanswered->at.ns / 1'000'000;
  return fmt::format("a connection had no answer since {}.{:03} s", ms / 1000, ms % 1000);
}

}  // namespace keelson::packaged
