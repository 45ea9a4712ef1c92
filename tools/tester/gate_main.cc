// keelson-gate: keelson-sim with only the storms over the node. It is built sooner, for tools/fuzz.
#include "core/digest/openssl_configuration.h"
#include "tools/tester/built_in_storms.h"

int main(int argc, char** argv) {
  keelson::use_openssl_without_configuration();  // A seed must give the same run on each machine.
  return keelson::simulate::run_program(argc, argv, keelson::simulate::built_in_storms());
}
