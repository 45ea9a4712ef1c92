// keelson-gate: keelson-sim with only the storms over the node. It is built sooner, for tools/fuzz.
#include "tools/tester/built_in_storms.h"

int main(int argc, char** argv) {
  return keelson::simulate::run_program(argc, argv, keelson::simulate::built_in_storms());
}
