// An answer that may take minutes, as a copy of gigabytes does. Balancers and clients give up on a
// server that says nothing for so long, so its head goes out early, and blanks until it is there,
// as AWS does it too.
#pragma once

#include <functional>

#include "core/s3/store/call.h"

namespace keelson::api::s3 {

using LongWork = std::function<Answer(const Call& call)>;

// What `work` answers, if it is quick. Otherwise 200 and a document that comes when it is done: its
// result, or an error, for which clients look in that place. `work` answers XML and reads no body;
// it runs on a fiber of its own, with a call that outlives this one, and ends with the client's
// connection. Suspends.
Answer answer_early(const Context& context, const Call& call, LongWork work);

}  // namespace keelson::api::s3
