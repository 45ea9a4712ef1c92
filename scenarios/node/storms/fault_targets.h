// FaultTargets: the machines that a verb of a script strikes. Each of these converts to it:
//
//   NodeId(2)    {leader, follower}    s.nodes()    "user1"    {"leader", "user2"}    {}
#pragma once

#include <concepts>
#include <cstddef>
#include <initializer_list>
#include <iterator>
#include <string>
#include <variant>
#include <vector>

#include "core/raft/types.h"

namespace keelson::scenarios {

struct FaultTarget {
  FaultTarget(NodeId node) : name(node) {}
  // A word of a script's line: the name of a machine, or a role.
  template <std::convertible_to<std::string> Word>
  FaultTarget(const Word& word) : name(std::string(word)) {}
  // The number of a node, from 1.
  template <std::integral Number>
  FaultTarget(Number number) : name(static_cast<std::size_t>(number)) {}

  std::variant<NodeId, std::string, std::size_t> name;
};

struct FaultTargets {
  FaultTargets(std::initializer_list<FaultTarget> targets) : all(targets) {}
  template <std::convertible_to<FaultTarget> Target>
  FaultTargets(const std::vector<Target>& targets) : all(targets.begin(), targets.end()) {}
  template <std::input_iterator Iterator>
  FaultTargets(Iterator first, Iterator last) : all(first, last) {}
  FaultTargets(NodeId node) : all{node} {}
  template <std::convertible_to<std::string> Word>
  FaultTargets(const Word& word) : all{word} {}

  std::vector<FaultTarget> all;
};

}  // namespace keelson::scenarios
