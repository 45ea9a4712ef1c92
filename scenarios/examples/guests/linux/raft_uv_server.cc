// A server of C-Raft as its users write one: on libuv, with the library's own files and connections
// (raft_uv). It knows nothing of Keelson, and runs on Linux as well.
//
//   server ID ADDRESS...     the addresses of all servers, "10.0.0.1"; this is the ID-th
//
// Port 7000 is for the others, 7001 for clients: "add 17" appends a number and is answered "ok"
// once it is committed, or "no"; "list" gives all numbers.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

extern "C" {  // The library's headers are for C alone.
#include <raft.h>
#include <raft/uv.h>
}

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>
#include <vector>

namespace {

using Number = unsigned long long;

struct Server {
  uv_loop_t loop;
  raft_uv_transport transport = {};
  raft_io io = {};
  raft_fsm fsm = {};
  struct raft raft = {};
  uv_tcp_t listener;
  uv_timer_t watch;
  uv_signal_t stop;
  std::vector<Number> numbers;
};

void check(int result, const char* what) {
  if (result == 0) return;
  fprintf(stderr, "%s: %d\n", what, result);
  exit(1);
}

// --- the replicated list ---

Server& server_of(const raft_fsm* fsm) {
  return *static_cast<Server*>(fsm->data);
}

int apply(raft_fsm* fsm, const raft_buffer* command, void** result) {
  if (command->len != sizeof(Number)) return RAFT_MALFORMED;
  Number number;
  memcpy(&number, command->base, sizeof number);
  server_of(fsm).numbers.push_back(number);
  *result = nullptr;
  return 0;
}

int snapshot(raft_fsm* fsm, raft_buffer* buffers[], unsigned* count) {
  const std::vector<Number>& numbers = server_of(fsm).numbers;
  *count = 1;
  *buffers = static_cast<raft_buffer*>(raft_malloc(sizeof(raft_buffer)));
  (*buffers)->len = (numbers.size() + 1) * sizeof(Number);
  (*buffers)->base = raft_malloc((*buffers)->len);
  auto* const out = static_cast<Number*>((*buffers)->base);
  out[0] = numbers.size();
  memcpy(out + 1, numbers.data(), numbers.size() * sizeof(Number));
  return 0;
}

int restore(raft_fsm* fsm, raft_buffer* buffer) {
  const auto* const in = static_cast<const Number*>(buffer->base);
  server_of(fsm).numbers.assign(in + 1, in + 1 + in[0]);
  raft_free(buffer->base);
  return 0;
}

// --- clients ---

struct Client {
  uv_tcp_t stream;
  Server* server;
  std::string asked;
  bool is_closed = false;
  int running = 0;  // Commands whose end is still to be told.
};

void let_go(Client* client) {
  if (client->is_closed && client->running == 0) delete client;
}

void close_client(Client* client) {
  uv_close(reinterpret_cast<uv_handle_t*>(&client->stream), [](uv_handle_t* handle) {
    auto* const closed = reinterpret_cast<Client*>(handle);
    closed->is_closed = true;
    let_go(closed);
  });
}

struct Answer {
  uv_write_t request;
  std::string text;
};

void answer(Client* client, std::string text) {
  if (uv_is_closing(reinterpret_cast<uv_handle_t*>(&client->stream)) != 0) return;
  auto* const out = new Answer{{}, text + "\n"};
  const uv_buf_t buffer = uv_buf_init(out->text.data(), static_cast<unsigned>(out->text.size()));
  uv_write(&out->request, reinterpret_cast<uv_stream_t*>(&client->stream), &buffer, 1,
           [](uv_write_t* request, int) { delete reinterpret_cast<Answer*>(request); });
}

void add(Client* client, Number number) {
  raft_buffer command = {raft_malloc(sizeof number), sizeof number};
  memcpy(command.base, &number, sizeof number);
  auto* const request = new struct raft_apply;
  request->data = client;
  ++client->running;
  const auto ended = [](struct raft_apply* done, int status, void*) {
    auto* const asker = static_cast<Client*>(done->data);
    delete done;
    --asker->running;
    // What was not committed here may still be, by the next leader.
    if (!asker->is_closed) answer(asker, status == 0 ? "ok" : "unknown");
    let_go(asker);
  };
  if (raft_apply(&client->server->raft, request, &command, 1, ended) == 0) return;
  raft_free(command.base);
  delete request;
  --client->running;
  answer(client, "no");
}

void serve(Client* client, const std::string& line) {
  if (line.rfind("add ", 0) == 0) return add(client, strtoull(line.c_str() + 4, nullptr, 10));
  std::string all;
  for (const Number number : client->server->numbers) all += std::to_string(number) + " ";
  answer(client, all);
}

void on_read(uv_stream_t* stream, ssize_t size, const uv_buf_t* buffer) {
  auto* const client = reinterpret_cast<Client*>(stream);
  if (size > 0) client->asked.append(buffer->base, static_cast<size_t>(size));
  free(buffer->base);
  if (size < 0) return close_client(client);
  for (size_t end; (end = client->asked.find('\n')) != std::string::npos;) {
    const std::string line = client->asked.substr(0, end);
    client->asked.erase(0, end + 1);
    serve(client, line);
  }
}

void on_connection(uv_stream_t* listener, int) {
  auto* const client = new Client;
  client->server = static_cast<Server*>(listener->data);
  uv_tcp_init(&client->server->loop, &client->stream);
  if (uv_accept(listener, reinterpret_cast<uv_stream_t*>(&client->stream)) != 0) {
    return close_client(client);
  }
  uv_read_start(
      reinterpret_cast<uv_stream_t*>(&client->stream),
      [](uv_handle_t*, size_t size, uv_buf_t* buffer) {
        *buffer = uv_buf_init(static_cast<char*>(malloc(size)), static_cast<unsigned>(size));
      },
      on_read);
}

// --- the start ---

// The library wants one that is there. A loss of power takes its name, and so all that is in it,
// unless the directory above is synced.
int make_directory(const char* name) {
  if (mkdir(name, 0700) != 0 && errno != EEXIST) return errno;
  const int above = open(".", O_RDONLY | O_DIRECTORY);
  const int synced = above < 0 ? -1 : fsync(above);
  close(above);
  return synced;
}

void listen_to_clients(Server& server) {
  sockaddr_in address;
  uv_ip4_addr("0.0.0.0", 7001, &address);
  uv_tcp_init(&server.loop, &server.listener);
  server.listener.data = &server;
  check(uv_tcp_bind(&server.listener, reinterpret_cast<sockaddr*>(&address), 0), "bind");
  check(uv_listen(reinterpret_cast<uv_stream_t*>(&server.listener), 16, on_connection), "listen");
}

// The library stops for good after an error of the disk: whoever started this starts it again.
void watch_over(Server& server) {
  uv_timer_init(&server.loop, &server.watch);
  server.watch.data = &server;
  const auto look = [](uv_timer_t* timer) {
    if (raft_state(&static_cast<Server*>(timer->data)->raft) == RAFT_UNAVAILABLE) exit(1);
  };
  uv_timer_start(&server.watch, look, 50, 50);
  uv_signal_init(&server.loop, &server.stop);
  uv_signal_start(
      &server.stop, [](uv_signal_t*, int) { exit(0); }, SIGTERM);
}

}  // namespace

int main(int count, char** arguments) {
  signal(SIGPIPE, SIG_IGN);  // libuv sees that a peer is gone by the error.
  if (count < 3) return 2;
  const auto id = static_cast<raft_id>(atoi(arguments[1]));
  const auto address_of = [&](raft_id server) {
    return std::string(arguments[1 + server]) + ":7000";
  };
  auto* const server = new Server;
  uv_loop_init(&server->loop);
  check(make_directory("data"), "data");
  check(raft_uv_tcp_init(&server->transport, &server->loop), "raft_uv_tcp_init");
  check(raft_uv_init(&server->io, &server->loop, "data", &server->transport), "raft_uv_init");
  raft_uv_set_connect_retry_delay(&server->io, 100);
  raft_uv_set_segment_size(&server->io, size_t{64} * 1024);
  server->fsm = {.version = 1,
                 .data = server,
                 .apply = apply,
                 .snapshot = snapshot,
                 .restore = restore,
                 .snapshot_finalize = nullptr,
                 .snapshot_async = nullptr};
  check(raft_init(&server->raft, &server->io, &server->fsm, id, address_of(id).c_str()),
        "raft_init");
  raft_set_election_timeout(&server->raft, 500);
  raft_set_heartbeat_timeout(&server->raft, 50);
  raft_set_snapshot_threshold(&server->raft, 64);
  raft_set_snapshot_trailing(&server->raft, 16);
  raft_set_pre_vote(&server->raft, true);
  raft_configuration all;
  raft_configuration_init(&all);
  for (raft_id other = 1; other + 2 <= static_cast<raft_id>(count); ++other) {
    check(raft_configuration_add(&all, other, address_of(other).c_str(), RAFT_VOTER), "add");
  }
  const int founded = raft_bootstrap(&server->raft, &all);
  if (founded != RAFT_CANTBOOTSTRAP) check(founded, "raft_bootstrap");
  raft_configuration_close(&all);
  check(raft_start(&server->raft), "raft_start");
  listen_to_clients(*server);
  watch_over(*server);
  return uv_run(&server->loop, UV_RUN_DEFAULT);
}
