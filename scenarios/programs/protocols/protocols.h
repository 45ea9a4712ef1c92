// The protocols that built-in clients speak. Each has a folder here, and a line in protocols.cc.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/programs/protocols/base/generated_workload.h"
#include "scenarios/programs/protocols/base/store.h"

namespace keelson::programs {

struct Protocol {
  using MakeWorkload = std::unique_ptr<GeneratedWorkload> (*)(const GeneratedWorkload::Setting&);

  std::string name;
  std::vector<std::string> models;  // The first is the default.
  MakeStore make;
  // The models that need more than a Store's operations have a workload of their own.
  std::map<std::string, MakeWorkload> workloads = {};
  MakeLeaderProbe make_leader_probe = nullptr;  // Null: its servers do not tell who leads.
};

const std::vector<Protocol>& protocols();
// Returns null if there is no such protocol.
const Protocol* find_protocol(std::string_view name);

// Makes the workload for the protocol and the model of the setting's client.
std::unique_ptr<GeneratedWorkload> make_workload(const GeneratedWorkload::Setting& setting);

}  // namespace keelson::programs
