// `keelson dev`: a whole cluster on loopback in one process, for trying out and for tests.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "tools/server/serve_options.h"

namespace keelson::server {

constexpr std::size_t kNodesMost = 9;

struct DevOptions {
  std::size_t nodes = 3;
  std::size_t groups = 1;
  std::string directory = "keelson-dev";
  // n1 listens on this port and the next three, n2 from ten later on; 0: on free ones.
  std::uint16_t first_port = 0;
  std::string listen;  // S3, DynamoDB and SQS on one address, at n1; empty: none.
  bool json = false;
  bool aws_faults = false;                // See dev.cc.
  std::optional<std::uint64_t> aws_seed;  // Empty: a random one.
  std::vector<std::string> aws_only;      // Names of faults. Empty: all.
  BrowserOptions browsers;
};

// Prints the addresses once every node serves, and runs until SIGTERM or SIGINT.
Result<void> dev(const DevOptions& options);

}  // namespace keelson::server
