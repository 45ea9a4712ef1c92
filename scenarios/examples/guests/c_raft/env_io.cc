#include "scenarios/examples/guests/c_raft/env_io.h"

#include <array>
#include <utility>

#include "core/base/check.h"

namespace keelson::c_raft {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t kQueuedMost = 64;
constexpr Duration kPatience = 500ms;  // With a connection.
constexpr Duration kBeforeRetry = 50ms;

raft_snapshot* raft_snapshot_of(const StoredSnapshot& stored) {
  auto* const snapshot = static_cast<raft_snapshot*>(raft_calloc(1, sizeof(raft_snapshot)));
  snapshot->index = stored.index;
  snapshot->term = stored.term;
  snapshot->configuration_index = stored.configuration_index;
  snapshot->configuration = *Reader(stored.configuration).configuration();
  snapshot->n_bufs = 1;
  snapshot->bufs = static_cast<raft_buffer*>(raft_malloc(sizeof(raft_buffer)));
  snapshot->bufs[0] = to_buffer(stored.data);
  return snapshot;
}

}  // namespace

struct EnvIo::Peer {
  explicit Peer(Scheduler& scheduler, std::string its_address)
      : address(std::move(its_address)), changed(scheduler) {}

  const std::string address;
  std::deque<Outgoing> queue;
  WaitQueue changed;
};

EnvIo::EnvIo(Env& env, EnvIoOptions options)
    : env_(env),
      options_(std::move(options)),
      storage_(env),
      chance_(env.random.stream("c_raft/election")),
      tasks_changed_(env.scheduler),
      disk_jobs_changed_(env.scheduler),
      fibers_(env.scheduler) {
  set_functions();
}

EnvIo::~EnvIo() {
  fibers_.stop();
}

void EnvIo::set_functions() {
  io_.version = 1;
  io_.impl = this;
  io_.init = [](raft_io*, raft_id, const char*) { return 0; };
  io_.close = [](raft_io* io, raft_io_close_cb done) { of(io).post([io, done] { done(io); }); };
  io_.load = [](raft_io* io, raft_term* term, raft_id* vote, raft_snapshot** snapshot,
                raft_index* start_index, raft_entry** entries, std::size_t* count) {
    return of(io).load(term, vote, snapshot, start_index, entries, count);
  };
  io_.start = [](raft_io* io, unsigned tick_ms, raft_io_tick_cb tick, raft_io_recv_cb receive) {
    of(io).on_tick_ = tick;
    of(io).on_message_ = receive;
    of(io).start(tick_ms);
    return 0;
  };
  io_.bootstrap = [](raft_io* io, const raft_configuration* configuration) {
    raft_buffer encoded = {};
    CHECK(raft_configuration_encode(configuration, &encoded) == 0);
    const Bytes content(view(encoded));
    raft_free(encoded.base);
    of(io).storage_.set_term(1, 0);
    of(io).storage_.append({{.term = 1, .type = RAFT_CHANGE, .content = content}});
    return 0;
  };
  io_.recover = [](raft_io*, const raft_configuration*) { return RAFT_INVALID; };
  io_.set_term = [](raft_io* io, raft_term term) {
    of(io).storage_.set_term(term, 0);
    return 0;
  };
  io_.set_vote = [](raft_io* io, raft_id vote) {
    of(io).storage_.set_term(of(io).storage_.term(), vote);
    return 0;
  };
  io_.send = [](raft_io* io, raft_io_send* request, const raft_message* message,
                raft_io_send_cb done) {
    of(io).send(request, *message, done);
    return 0;
  };
  io_.append = [](raft_io* io, raft_io_append* request, const raft_entry* entries, unsigned count,
                  raft_io_append_cb done) {
    of(io).append(request, entries, count, done);
    return 0;
  };
  io_.truncate = [](raft_io* io, raft_index index) {
    EnvIo& self = of(io);
    self.on_disk([&self, index] { self.storage_.truncate(index); });
    return 0;
  };
  io_.snapshot_put = [](raft_io* io, unsigned trailing, raft_io_snapshot_put* request,
                        const raft_snapshot* snapshot, raft_io_snapshot_put_cb done) {
    of(io).put_snapshot(trailing, request, *snapshot, done);
    return 0;
  };
  io_.snapshot_get = [](raft_io* io, raft_io_snapshot_get* request, raft_io_snapshot_get_cb done) {
    of(io).get_snapshot(request, done);
    return 0;
  };
  io_.time = [](raft_io* io) {
    return static_cast<raft_time>(of(io).env_.clock.now().ns / 1'000'000);
  };
  io_.random = [](raft_io* io, int least, int beyond) {
    const auto range = static_cast<std::uint64_t>(beyond - least);
    return least + static_cast<int>(of(io).chance_->below(range));
  };
}

// --- tasks ---

bool EnvIo::open() {
  storage_.open();
  return !storage_.is_pristine();
}

void EnvIo::post(std::function<void()> task) {
  tasks_.push_back(std::move(task));
  tasks_changed_.notify_one();
}

void EnvIo::run(const std::function<void()>& after_each) {
  fibers_.spawn("stop", [this] {
    (void)env_.stop_requested.wait(Deadline::never());
    tasks_changed_.notify_all();
  });
  while (!env_.stop_requested.is_set()) {
    if (tasks_.empty()) {
      (void)tasks_changed_.wait(Deadline::never());
      continue;
    }
    const std::function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    task();
    after_each();
  }
}

void EnvIo::start(unsigned tick_ms) {
  fibers_.spawn("disk", [this] { do_disk_jobs(); });
  fibers_.spawn("ticks", [this, tick_ms] { make_ticks(std::chrono::milliseconds(tick_ms)); });
  fibers_.spawn("listener", [this] { accept_connections(); });
  for (const auto& [id, address] : options_.addresses) {
    if (id == options_.id) continue;
    Peer& peer = *(peers_[id] = std::make_unique<Peer>(env_.scheduler, address));
    fibers_.spawn("peer", [this, &peer] { talk_to(peer); });
  }
}

void EnvIo::make_ticks(Duration interval) {
  while (true) {
    env_.scheduler.sleep_for(interval);
    // A server that was paused has one tick to do, not all that it missed.
    if (std::exchange(tick_waits_, true)) continue;
    post([this] {
      tick_waits_ = false;
      on_tick_(&io_);
    });
  }
}

// --- the disk ---

void EnvIo::on_disk(std::function<void()> job) {
  disk_jobs_.push_back(std::move(job));
  disk_jobs_changed_.notify_one();
}

void EnvIo::do_disk_jobs() {
  while (true) {
    while (disk_jobs_.empty()) (void)disk_jobs_changed_.wait(Deadline::never());
    const std::function<void()> job = std::move(disk_jobs_.front());
    disk_jobs_.pop_front();
    job();
  }
}

int EnvIo::load(raft_term* term, raft_id* vote, raft_snapshot** snapshot, raft_index* start_index,
                raft_entry** entries, std::size_t* count) {
  *term = storage_.term();
  *vote = storage_.vote();
  *snapshot = storage_.snapshot() ? raft_snapshot_of(*storage_.snapshot()) : nullptr;
  *start_index = storage_.first_index();
  *entries = c_raft::to_library(storage_.entries());
  *count = storage_.entries().size();
  return 0;
}

void EnvIo::append(raft_io_append* request, const raft_entry* entries, unsigned count,
                   raft_io_append_cb done) {
  std::deque<StoredEntry> stored;
  for (unsigned i = 0; i < count; ++i) {
    const raft_entry& entry = entries[i];
    stored.push_back({.term = entry.term, .type = entry.type, .content = Bytes(view(entry.buf))});
  }
  on_disk([this, request, done, stored = std::move(stored)] {
    if (options_.reports_before_sync) {
      storage_.append_without_sync(stored);
    } else {
      storage_.append(stored);
    }
    if (options_.on_append_reported) options_.on_append_reported();
    post([request, done] { done(request, 0); });
  });
}

void EnvIo::put_snapshot(unsigned trailing, raft_io_snapshot_put* request,
                         const raft_snapshot& snapshot, raft_io_snapshot_put_cb done) {
  StoredSnapshot stored{.index = snapshot.index,
                        .term = snapshot.term,
                        .configuration_index = snapshot.configuration_index,
                        .configuration = {},
                        .data = {}};
  append_configuration(stored.configuration, snapshot.configuration);
  for (unsigned i = 0; i < snapshot.n_bufs; ++i) {
    stored.data += view(snapshot.bufs[i]);
  }
  const bool is_install = trailing == 0;
  installing_ += is_install ? 1 : 0;
  on_disk([this, trailing, request, done, is_install, stored = std::move(stored)] {
    storage_.put(stored, trailing);
    post([this, request, done, is_install] {
      installing_ -= is_install ? 1 : 0;
      done(request, 0);
    });
  });
}

void EnvIo::get_snapshot(raft_io_snapshot_get* request, raft_io_snapshot_get_cb done) {
  on_disk([this, request, done] {
    post([request, done, stored = storage_.snapshot()] {
      done(request, stored ? raft_snapshot_of(*stored) : nullptr, stored ? 0 : RAFT_NOTFOUND);
    });
  });
}

// --- the network: frames of a length and a message ---

void EnvIo::finish(const Outgoing& message, int status) {
  post([request = message.request, done = message.done, status] {
    if (done != nullptr) done(request, status);
  });
}

void EnvIo::send(raft_io_send* request, const raft_message& message, raft_io_send_cb done) {
  Outgoing outgoing{.frame = {}, .request = request, .done = done};
  const auto peer = peers_.find(message.server_id);
  if (peer == peers_.end()) {
    if (options_.on_message_to_nobody) options_.on_message_to_nobody();
    return finish(outgoing, RAFT_NOCONNECTION);
  }
  if (peer->second->queue.size() >= kQueuedMost) return finish(outgoing, RAFT_NOCONNECTION);
  const Bytes encoded = encode(message, options_.id, options_.addresses.at(options_.id));
  append_u64(outgoing.frame, encoded.size());
  outgoing.frame += encoded;
  peer->second->queue.push_back(std::move(outgoing));
  peer->second->changed.notify_one();
}

void EnvIo::talk_to(Peer& peer) {
  while (true) {
    while (peer.queue.empty()) (void)peer.changed.wait(Deadline::never());
    auto connection = env_.network.connect(peer.address, Deadline::in(env_.clock, kPatience));
    while (connection) {
      while (peer.queue.empty()) (void)peer.changed.wait(Deadline::never());
      const Outgoing message = std::move(peer.queue.front());
      peer.queue.pop_front();
      const auto written = (*connection)->write(message.frame, Deadline::in(env_.clock, kPatience));
      finish(message, written ? 0 : RAFT_IOERR);
      if (!written) break;
    }
    while (!peer.queue.empty()) {
      finish(peer.queue.front(), RAFT_NOCONNECTION);
      peer.queue.pop_front();
    }
    env_.scheduler.sleep_for(kBeforeRetry);
  }
}

void EnvIo::accept_connections() {
  const auto listener = env_.network.listen(options_.addresses.at(options_.id));
  CHECK(listener.has_value());
  while (true) {
    auto connection = (*listener)->accept(Deadline::never());
    if (!connection) continue;
    fibers_.spawn("connection", [this, accepted = *std::move(connection)] { hear(*accepted); });
  }
}

void EnvIo::hear(Connection& connection) {
  Bytes received;
  std::array<char, 16 << 10> part;
  while (true) {
    const auto size = connection.read(part, Deadline::never());
    if (!size || *size == 0) return;
    received.append(part.data(), *size);
    while (received.size() >= 8 && received.size() - 8 >= read_u64(received)) {
      const std::uint64_t length = read_u64(received);
      post([this, frame = received.substr(8, length)] {
        auto message = decode(frame);
        CHECK(message.has_value());
        message->message.server_address = message->address.c_str();
        on_message_(&io_, &message->message);
      });
      received.erase(0, 8 + length);
    }
  }
}

}  // namespace keelson::c_raft
