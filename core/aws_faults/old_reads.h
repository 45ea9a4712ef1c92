// Answers an eventually consistent read as a replica would that lacks some recent writes.
#pragma once

#include <boost/json/fwd.hpp>

#include "core/aws_faults/exchange.h"
#include "core/aws_faults/item_history.h"

namespace keelson::aws_faults {

// `result` is the node's answer to the call. Returns true if a fault has changed it. Suspends.
bool make_older(Exchange& exchange, const Upstream& node, ItemHistory& history,
                boost::json::object& result);

}  // namespace keelson::aws_faults
