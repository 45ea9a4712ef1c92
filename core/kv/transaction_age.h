// A group refuses to prepare a transaction of this age, so it may forget a decision of this age.
#pragma once

#include <chrono>

#include "core/kv/group_machine.h"
#include "core/runtime/knob.h"

namespace keelson::kv {

inline constexpr Knob<Duration> kTransactionAge{"cluster.kv.transaction_age", kTransactionAgeMax,
                                                std::chrono::seconds(1)};

}  // namespace keelson::kv
