// Runs one node of the election on real sockets and files.
#include <keelson/real_env.h>

#include "election.h"

int main(int argc, char** argv) {
  const auto number = parse_number<int>(argc > 1 ? argv[1] : "");
  if (!number || *number < 1 || *number > argc - 2) {
    std::fprintf(stderr, "usage: election N HOST:PORT...\nThis node has the Nth address.\n");
    return 2;
  }
  const std::vector<Address> nodes(argv + 2, argv + argc);
  const std::string name = "n" + std::to_string(*number);

  Reactor reactor;
  const auto real = *RealEnv::open(reactor, {.node = name, .data_directory = "data-" + name});
  real->scheduler().spawn("main", [&] { Election(real->env(), nodes, *number - 1).run(); });
  reactor.run();
}
