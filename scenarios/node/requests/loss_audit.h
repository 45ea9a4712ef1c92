// The audit after one group has fallen back to an earlier moment, while the other has kept all its
// writes. No model can say what is left then, but these rules hold once the repair is done:
//   * An item or message that the client had at both moments is still there. So is a key whose
//     versions did not change, in a bucket without lifecycle rules.
//   * Whatever is listed can be read. A version is from one of the two moments.
//   * Listings, indexes and counts agree with the data.
//   * Every bucket, table and queue takes writes.
#pragma once

#include "scenarios/node/requests/account.h"
#include "scenarios/node/tours/tour_client.h"

namespace keelson::scenarios::requests {

// Suspends, and changes the data. Returns the first objection, or "".
// REQUIRES: the clocks have not leapt since `earlier`.
std::string audit_loss(tours::TourClient& sender, const Account& earlier, const Account& later);

}  // namespace keelson::scenarios::requests
