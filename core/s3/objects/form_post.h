// POST Object: an upload by a form, from a browser that has no keys. Who has them signs a policy,
// which says what the form may contain and for how long.
#pragma once

#include "core/access/callers.h"
#include "core/s3/store/call.h"

namespace keelson::api::s3 {

// `callers` is null where nobody has to sign: then a policy is heeded if there is one. Suspends.
// Errors: AccessDenied (the form's policy, or the bucket's, does not allow this), those of
// signatures, PreconditionFailed (no form), BadRequest, EntityTooLarge, EntityTooSmall; those
// of a PUT.
Answer post_object(const Context& context, const Call& call, access::Callers* callers);

}  // namespace keelson::api::s3
