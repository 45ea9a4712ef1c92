// AwsSettings: what a description says of the simulated AWS. scenarios/aws has the
// service.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/runtime/clock.h"

namespace keelson::programs {

inline constexpr const char* kAwsMachine = "aws";
inline constexpr const char* kAwsAddress = "10.0.0.254";
// This machine runs the initialization scripts.
inline constexpr const char* kAwsInitMachine = "keelson-aws-init";
inline constexpr const char* kAwsInitAddress = "10.0.255.253";

struct AwsSettings {
  struct Key {
    std::string name;        // Empty: the table has no such key.
    std::string type = "S";  // "S", "N" or "B".
  };
  struct Table {
    std::string name;
    Key partition_key;
    Key sort_key = {};
  };
  struct Topic {
    std::string name;
    std::vector<std::string> queues = {};  // These are subscribed to it.
  };
  // A replaced LocalStack runs these when it starts.
  struct Initialization {
    std::vector<std::string> scripts = {};          // Their paths, in the order in which they run.
    std::map<std::string, std::string> files = {};  // All that its container mounts, by path.
    std::map<std::string, std::string> environment = {};
  };

  std::string region = "us-east-1";
  std::vector<std::string> buckets = {};
  std::vector<std::string> queues = {};  // A name that ends in ".fifo" is a FIFO queue.
  std::vector<Table> tables = {};
  std::vector<Topic> topics = {};
  std::vector<std::string> faults = {};  // Names of core/aws_faults/fault.h.
  Duration longest_delay = std::chrono::seconds(60);
  // The service also answers under the names and ports of the emulators that it replaces.
  std::vector<std::string> aliases = {};
  std::set<std::uint16_t> ports = {};
  bool is_served = false;         // with_aws() has added the service to the system.
  bool spares_resources = false;  // Requests that create or delete one meet only `not_ready`.
  // The ports of localhost that lead to the service. Default: the emulators' and `published_ports`.
  std::optional<std::set<std::uint16_t>> local_ports = {};
  std::set<std::uint16_t> published_ports = {};  // The replaced emulators had these on the host.
  Initialization initialization = {};
};

}  // namespace keelson::programs
