// The faults that only S3 has. Its reads and listings are never stale.
#pragma once

#include "core/aws_faults/exchange.h"
#include "core/aws_faults/upstream.h"
#include "core/runtime/scheduler.h"

namespace keelson::aws_faults {

// Carries out the call, perhaps with a fault. Suspends.
api::HttpResponse perform_s3(Exchange& exchange, const Upstream& node, Scheduler& scheduler,
                             const Delays& delays);

}  // namespace keelson::aws_faults
