#include "sim/kernel/core/hooks.h"

#include "core/base/check.h"

namespace keelson::packaged {

namespace {

constinit DebugHooks* present_hooks = nullptr;

}  // namespace

DebugHooks::DebugHooks() {
  CHECK(present_hooks == nullptr);
  present_hooks = this;
}

DebugHooks::~DebugHooks() {
  present_hooks = nullptr;
}

DebugHooks* DebugHooks::present() {
  return present_hooks;
}

}  // namespace keelson::packaged
