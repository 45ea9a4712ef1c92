// EnvIo: C-Raft's raft_io over Keelson's Env, so that the library runs in a simulated world. START
// HERE to put a C library of callbacks on one.
//
// The library is not made for several threads, nor for fibers: everything that enters it (ticks,
// messages, ends of writes, commands of a user) is a task that run() does, one after another. The
// few calls that the library expects to be done when they return (terms and votes) suspend run()
// itself; all others are carried out by fibers that come back with a task.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "core/runtime/env.h"
#include "core/runtime/task_group.h"
#include "scenarios/examples/guests/c_raft/library.h"
#include "scenarios/examples/guests/c_raft/storage.h"

namespace keelson::c_raft {

struct EnvIoOptions {
  raft_id id = 0;
  std::map<raft_id, std::string> addresses;  // Of all servers, this one too.
  // A deliberate mistake: an append is reported as stored before it is durable.
  bool reports_before_sync = false;
  // A message to a server that the library could not name.
  std::function<void()> on_message_to_nobody = {};
  // An append is about to be reported as stored; the log is not written meanwhile.
  std::function<void()> on_append_reported = {};
};

class EnvIo {
 public:
  EnvIo(Env& env, EnvIoOptions options);
  ~EnvIo();
  EnvIo(const EnvIo&) = delete;
  EnvIo& operator=(const EnvIo&) = delete;

  // Reads the disk. False if this server has never run.
  bool open();

  raft_io* io() { return &io_; }
  // Something to be done by run(), in the order of the calls.
  void post(std::function<void()> task);
  // Does tasks until the process is asked to stop; calls `after_each` behind each of them.
  void run(const std::function<void()>& after_each);

  // Whether a snapshot of the leader is being stored in the place of this server's own state.
  bool is_installing() const { return installing_ > 0; }

 private:
  struct Outgoing {
    Bytes frame;
    raft_io_send* request;
    raft_io_send_cb done;
  };
  struct Peer;

  static EnvIo& of(const raft_io* io) { return *static_cast<EnvIo*>(io->impl); }
  void set_functions();
  int load(raft_term* term, raft_id* vote, raft_snapshot** snapshot, raft_index* start_index,
           raft_entry** entries, std::size_t* count);
  void start(unsigned tick_ms);
  void send(raft_io_send* request, const raft_message& message, raft_io_send_cb done);
  void append(raft_io_append* request, const raft_entry* entries, unsigned count,
              raft_io_append_cb done);
  void put_snapshot(unsigned trailing, raft_io_snapshot_put* request, const raft_snapshot& snapshot,
                    raft_io_snapshot_put_cb done);
  void get_snapshot(raft_io_snapshot_get* request, raft_io_snapshot_get_cb done);

  void on_disk(std::function<void()> job);
  void do_disk_jobs();
  void make_ticks(Duration interval);
  void accept_connections();
  void hear(Connection& connection);
  void talk_to(Peer& peer);
  void finish(const Outgoing& message, int status);

  Env& env_;
  const EnvIoOptions options_;
  Storage storage_;
  raft_io io_ = {};
  raft_io_tick_cb on_tick_ = nullptr;
  raft_io_recv_cb on_message_ = nullptr;
  std::unique_ptr<Random> chance_;
  std::deque<std::function<void()>> tasks_;
  WaitQueue tasks_changed_;
  std::deque<std::function<void()>> disk_jobs_;
  WaitQueue disk_jobs_changed_;
  std::map<raft_id, std::unique_ptr<Peer>> peers_;
  bool tick_waits_ = false;
  int installing_ = 0;
  TaskGroup fibers_;  // Last: they refer to everything above.
};

}  // namespace keelson::c_raft
