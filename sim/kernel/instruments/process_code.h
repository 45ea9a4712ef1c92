// The code that a process has mapped, and calls of its functions from outside.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/kernel/code/unwinder.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/hangs.h"

namespace keelson::packaged {

std::vector<LoadedCode> loaded_code(const Process& process);
// These two implement source_of() and function_of() of UpperLayers.
std::string say_source(const Thread& thread, bool unwinds);
std::string say_function(const Thread& thread);

Runtime runtime_of(const Process& process);
// Looks in the executable, and in the shared library of CPython. Returns an address.
std::optional<std::uint64_t> find_runtime_function(const Process& process,
                                                   const std::string& symbol);

// Makes the thread call a function when it next runs. C gets `text` as its first argument, and Go
// gets nil. Afterwards the general registers are as before, and `then` is called.
void call_function(Thread& thread, std::uint64_t function, std::string_view text,
                   std::function<void()> then);

// Returns the kernel's hooks of this type, and adds them if it has none.
template <typename Hooks>
Hooks& hooks_of(Kernel& kernel) {
  for (const auto& each : kernel.hooks) {
    if (auto* const found = dynamic_cast<Hooks*>(each.get())) return *found;
  }
  return static_cast<Hooks&>(*kernel.hooks.emplace_back(std::make_unique<Hooks>()));
}

}  // namespace keelson::packaged
