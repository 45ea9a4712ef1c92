// Replica: one container of a service, while it is being made into a machine.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "scenarios/programs/description/system.h"
#include "scenarios/programs/readers/compose/yaml.h"
#include "scenarios/programs/readers/images/image_store.h"
#include "sim/kernel/container.h"

namespace keelson::compose {

struct Replica {
  const Node& service;   // In its normal form (project.h).
  std::uint32_t number;  // From 1.
  std::string image_name;
  images::Image image;
  programs::Host host = {};
  packaged::Container container = {};
};

using Replicas = std::vector<Replica>;

}  // namespace keelson::compose
