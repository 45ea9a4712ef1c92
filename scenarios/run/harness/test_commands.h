// Finds the test commands of a system: the files /opt/antithesis/test/v1/TEMPLATE/PREFIX_NAME.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "scenarios/run/deployment/deployment.h"

namespace keelson::programs {

struct TestCommand {
  enum class Kind : std::uint8_t {
    first,
    parallel_driver,
    serial_driver,
    singleton_driver,
    anytime,
    eventually,
    finally,
  };
  Kind kind = Kind::first;
  const Host* host = nullptr;
  std::string directory;  // The name of its template.
  std::string name;

  std::string label() const { return directory + "/" + name; }
  std::string path() const;
};

// Looks at the files of the running machines. The commands are in the order of the machines, and
// then of their paths. Errors: invalid_argument if there are commands, but none is executable.
Result<std::vector<TestCommand>> find_test_commands(Deployment& deployment);

// These look at the machine's root and `files`, before a run.
bool uses_antithesis(const Host& host);
// True if the machine has a catalog, or the command or script of a service speaks of the message.
bool is_likely_to_report_setup(const Host& host);
bool has_test_commands(const Host& host);
bool has_drivers(const Host& host);

}  // namespace keelson::programs
