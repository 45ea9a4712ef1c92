// The self-test: what this computer can do for packaged programs, and what follows from it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace keelson::packaged {

struct Ability {
  std::string name;  // "ptrace"
  bool is_there;
  bool is_needed;           // Without it no packaged program runs.
  std::string consequence;  // What follows when it is missing.
};

// Tries each of them in a process of its own, which takes some milliseconds.
std::vector<Ability> check_abilities();
// Returns only those that a resource limit takes away. Few hosts set such limits.
std::vector<Ability> tight_limits();

// One line for each ability that is missing, with what follows from it. Empty: all are there.
std::string missing(const std::vector<Ability>& abilities);
// True if packaged programs run here.
bool are_enough(const std::vector<Ability>& abilities);

// Observer::on_unsupported() gets this for a program whose sanitizer would look for leaks.
inline constexpr std::string_view kLeakCheck = "the leak check of sanitizers";

}  // namespace keelson::packaged
