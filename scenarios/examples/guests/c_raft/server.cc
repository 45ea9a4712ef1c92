#include "scenarios/examples/guests/c_raft/server.h"

#include <utility>

#include "core/base/check.h"
#include "scenarios/examples/guests/c_raft/messages.h"

namespace keelson::c_raft {

namespace {

using namespace std::chrono_literals;

constexpr Duration kWriteInterval = 10ms;

void trace_nothing(raft_tracer*, const char*, int, const char*) {}

}  // namespace

struct Server::Write {
  struct raft_apply request = {};
  Server* server = nullptr;
  std::uint64_t number = 0;
};

Server::Server(Env& env, const sim::Machine& machine, raft_id id,
               std::map<raft_id, std::string> addresses, const Settings& settings,
               Promises& promises)
    : env_(env),
      id_(id),
      settings_(settings),
      promises_(promises),
      addresses_(addresses),
      io_(env, io_options(machine, std::move(addresses))) {
  set_functions();
}

EnvIoOptions Server::io_options(const sim::Machine& machine,
                                std::map<raft_id, std::string> addresses) {
  return {.id = id_,
          .addresses = std::move(addresses),
          .reports_before_sync = settings_.reports_before_sync,
          .on_message_to_nobody = [this] { promises_.message_to_nobody(); },
          .on_append_reported = [this, &machine] { promises_.append_reported(machine); }};
}

void Server::set_functions() {
  fsm_.version = 1;
  fsm_.data = this;
  fsm_.apply = [](raft_fsm* fsm, const raft_buffer* command, void** result) {
    Server& self = of(fsm);
    self.digest_ = hash64(view(*command), self.digest_);
    self.promises_.applied(self.raft_.last_applied + 1, self.digest_);
    *result = nullptr;
    return 0;
  };
  fsm_.snapshot = [](raft_fsm* fsm, raft_buffer** buffers, unsigned* count) {
    Bytes content;
    append_u64(content, of(fsm).digest_);
    *buffers = static_cast<raft_buffer*>(raft_malloc(sizeof(raft_buffer)));
    **buffers = to_buffer(content);
    *count = 1;
    return 0;
  };
  fsm_.restore = [](raft_fsm* fsm, raft_buffer* content) {
    of(fsm).digest_ = read_u64(view(*content));
    raft_free(content->base);
    return 0;
  };
}

Server::~Server() = default;

void Server::run() {
  const bool has_run = io_.open();
  CHECK(raft_init(&raft_, io_.io(), &fsm_, id_, addresses_.at(id_).c_str()) == 0);
  tracer_.emit = trace_nothing;
  raft_.tracer = &tracer_;
  raft_set_election_timeout(&raft_, settings_.election_timeout_ms);
  raft_set_heartbeat_timeout(&raft_, settings_.heartbeat_ms);
  raft_set_snapshot_threshold(&raft_, settings_.snapshot_threshold);
  raft_set_snapshot_trailing(&raft_, settings_.snapshot_trailing);
  raft_set_pre_vote(&raft_, settings_.pre_vote);
  if (!has_run) found();
  CHECK(raft_start(&raft_) == 0);
  TaskGroup writers(env_.scheduler);
  writers.spawn("writer", [this] {
    while (true) {
      env_.scheduler.sleep_for(kWriteInterval);
      io_.post([this] { write(); });
    }
  });
  io_.run([this] { promises_.look_at(raft_, io_.is_installing()); });
}

void Server::found() {
  raft_configuration founders;
  raft_configuration_init(&founders);
  for (const auto& [id, address] : addresses_) {
    CHECK(raft_configuration_add(&founders, id, address.c_str(), RAFT_VOTER) == 0);
  }
  CHECK(raft_bootstrap(&raft_, &founders) == 0);
  raft_configuration_close(&founders);
}

void Server::write() {
  if (raft_state(&raft_) != RAFT_LEADER) return;
  auto& write = *(writes_[++writes_begun_] = std::make_unique<Write>());
  write.server = this;
  write.number = writes_begun_;
  write.request.data = &write;
  const raft_buffer buffer = to_buffer(env_.random.identifier());  // No two commands are equal.
  const int refused = raft_apply(&raft_, &write.request, &buffer, 1,
                                 [](struct raft_apply* request, int status, void*) {
                                   auto& done = *static_cast<Write*>(request->data);
                                   Server& server = *done.server;
                                   if (status == 0) server.promises_.acknowledged(request->index);
                                   server.writes_.erase(done.number);
                                 });
  if (refused == 0) return;
  raft_free(buffer.base);
  writes_.erase(writes_begun_);
}

}  // namespace keelson::c_raft
