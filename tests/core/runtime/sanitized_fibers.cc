// This program compiles the fibers themselves with AddressSanitizer, whose fake stacks end with
// their fibers.
#include <optional>

#include "core/base/check.h"
#include "core/runtime/fiber.h"

int main() {
  keelson::StackPool stacks(256 << 10);
  std::optional<keelson::Fiber> child;
  bool has_run = false;
  keelson::Fiber creator(stacks, "creator",
                         [&] { child.emplace(stacks, "child", [&] { has_run = true; }); });
  creator.resume();
  CHECK(creator.ended());
  if (child) child->resume();
  CHECK(has_run);
}
