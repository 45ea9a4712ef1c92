#include "scenarios/examples/guests/c_raft/promises.h"

#include "sim/machine.h"

namespace keelson::c_raft {

namespace {

std::string_view name_of(Promise promise) {
  constexpr std::string_view kNames[] = {
      "acknowledged writes", "one leader a term", "commitment", "addressees",
      "installation",        "adapter",           "progress"};
  return kNames[static_cast<std::size_t>(promise)];
}

// The term of an entry that is in memory; 0: it is not.
raft_term term_of(const raft_log& log, raft_index index) {
  const std::size_t count =
      log.front <= log.back ? log.back - log.front : log.size - log.front + log.back;
  if (index <= log.offset || index > log.offset + count) return 0;
  return log.entries[(log.front + (index - 1 - log.offset)) % log.size].term;
}

}  // namespace

void Promises::fail(Promise promise, std::string_view what) {
  if (promise == promise_) context_.fail(name_of(promise), what);
}

void Promises::applied(raft_index index, std::uint64_t digest) {
  const auto [known, is_new] = digests_.try_emplace(index, digest);
  if (is_new || known->second == digest) return;
  fail(Promise::acknowledged_writes, acknowledged_.lower_bound(index) != acknowledged_.end()
                                         ? "an acknowledged write was replaced by another"
                                         : "two servers applied different commands at one index");
}

void Promises::acknowledged(raft_index index) {
  acknowledged_.insert(index);
  context_.report.reached("c_raft: a write was acknowledged");
}

void Promises::look_at(const raft& server, bool is_installing) {
  if (server.state == RAFT_CANDIDATE && is_installing) {
    fail(Promise::installation, "a server stands for election while it stores a snapshot");
  }
  if (server.state != RAFT_LEADER) {
    leads_.erase(server.id);
    return;
  }
  const auto [leader, is_new] = leaders_.try_emplace(server.current_term, server.id);
  if (is_new) latest_leader_ = server.id;
  if (leader->second != server.id) fail(Promise::one_leader, "two servers lead in one term");
  const auto [seen, is_first] =
      leads_.try_emplace(server.id, Seen{server.current_term, server.commit_index});
  const bool has_committed = !is_first && seen->second.term == server.current_term &&
                             server.commit_index > seen->second.commit;
  seen->second = {server.current_term, server.commit_index};
  if (!has_committed) return;
  const raft_term term = term_of(server.log, server.commit_index);
  if (term != 0 && term != server.current_term) {
    fail(Promise::commitment, "an entry of an old term was committed by counting its copies");
  }
}

void Promises::message_to_nobody() {
  fail(Promise::addressees, "a message is for a server that there is not");
}

void Promises::append_reported(const sim::Machine& machine) {
  if (unsynced_.contains(machine.index())) {
    fail(Promise::adapter, "an append is reported as stored before it is durable");
  }
}

void Promises::on_write(const sim::Machine& machine, const std::string& path, std::uint64_t,
                        BytesView) {
  if (path == "log") unsynced_.insert(machine.index());
}

void Promises::on_synced(const sim::Machine& machine, const std::string& path) {
  if (path == "log") unsynced_.erase(machine.index());
}

void Promises::on_power_loss(const sim::Machine& machine) {
  unsynced_.erase(machine.index());
}

}  // namespace keelson::c_raft
