// linux-sim: programs that were written for Linux, on simulated machines (sim/posix).
#include "scenarios/examples/guests/linux/scenarios.h"
#include "sim/posix/addresses.h"
#include "tools/simulate/program.h"

int main(int argc, char** argv) {
  keelson::posix::fix_addresses(argv);
  return keelson::simulate::run_program(
      argc, argv, {keelson::linux_guests::raft_uv(), keelson::linux_guests::dqlite()});
}
