// A server of dqlite as its users write one. It knows nothing of Keelson, and runs on Linux as
// well.
//
//   server ID ADDRESS     "10.0.0.1:9001"
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

extern "C" {  // The library's header is for C alone.
#include <dqlite.h>
}

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>

namespace {

volatile sig_atomic_t is_stopping = 0;

int make_directory(const char* name) {
  if (mkdir(name, 0700) != 0 && errno != EEXIST) return errno;
  const int above = open(".", O_RDONLY | O_DIRECTORY);
  const int synced = above < 0 ? -1 : fsync(above);
  close(above);
  return synced;
}

void check(int result, const char* step, dqlite_node* node) {
  if (result == 0) return;
  fprintf(stderr, "%s: %d, %s\n", step, result, node == nullptr ? "" : dqlite_node_errmsg(node));
  exit(1);
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 3) return 2;
  signal(SIGTERM, [](int) { is_stopping = 1; });
  signal(SIGPIPE, SIG_IGN);  // The library sees that a client is gone by the error.
  if (make_directory("data") != 0) return 1;
  dqlite_node* node = nullptr;
  const auto id = static_cast<dqlite_node_id>(atoi(arguments[1]));
  check(dqlite_node_create(id, arguments[2], "data", &node), "create", node);
  check(dqlite_node_set_bind_address(node, arguments[2]), "bind", node);
  check(dqlite_node_set_network_latency_ms(node, 5), "latency", node);
  check(dqlite_node_set_snapshot_params(node, 64, 64), "snapshots", node);
  check(dqlite_node_start(node), "start", node);
  while (is_stopping == 0) usleep(20'000);
  dqlite_node_stop(node);
  dqlite_node_destroy(node);
  return 0;
}
