// The readable name of what an admin request changes. Paths hide it: keys are in base64url, and the
// name of a new bucket, table, queue or user is in the body.
#pragma once

#include <string>

#include "core/http/http.h"

namespace keelson::admin {

// Returns "photos", "photos/2026/cat.jpg" or "orders/ann, 17". A long list of objects is cut after
// about 1,000 bytes. The result is valid UTF-8, and empty if the request is not about data or
// users.
std::string audit_target(const api::HttpRequest& request);

}  // namespace keelson::admin
