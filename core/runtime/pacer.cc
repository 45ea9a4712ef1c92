// Tested by tests/core/runtime/pacer_test.cc and the scenario crowds.
#include "core/runtime/pacer.h"

namespace keelson {

void Pacer::end_slice() {
  steps_ = 0;
  // Scheduler::yield() would let neither timers fire nor messages arrive.
  if (scheduler_.clock().now() == slice_began_) scheduler_.sleep_for(Duration(1));
  slice_began_ = scheduler_.clock().now();
}

}  // namespace keelson
