// c-raft-sim: C-Raft (Debian's libraft-dev) in simulated worlds; docs/testing/c-libraries.md
// explains it.
#include "scenarios/examples/guests/c_raft/scenarios.h"
#include "tools/simulate/program.h"

int main(int argc, char** argv) {
  return keelson::simulate::run_program(argc, argv, keelson::c_raft::all_scenarios());
}
