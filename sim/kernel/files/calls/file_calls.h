// The lists of system calls that file_calls() joins.
#pragma once

#include "sim/kernel/core/calls.h"

namespace keelson::packaged {

Calls name_calls();
Calls attribute_calls();
Calls extended_attribute_calls();
Calls open_file_calls();
Calls memory_calls();
Calls memory_lock_calls();
Calls aio_calls();

// Lets an older call share the handler of its successor: the handler gets AT_FDCWD first, and then
// the call's own arguments. Those from `kCount` on are replaced by `kLast` and zeros.
template <Handler kHandler, std::size_t kCount, std::uint64_t kLast = 0>
Outcome from_working_directory(Thread& thread, const Arguments& call) {
  constexpr int kWorkingDirectory = -100;
  Arguments shifted = {call.number, {static_cast<std::uint64_t>(kWorkingDirectory)}};
  for (std::size_t i = 0; i < kCount; ++i) shifted.values[i + 1] = call[i];
  shifted.values[kCount + 1] = kLast;
  return kHandler(thread, shifted);
}

}  // namespace keelson::packaged
