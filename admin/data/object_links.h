// Expiring links to objects: presigned URLs of the S3 listener.
//
//   POST /admin/api/v1/s3/buckets/{b}/links/{id}?version   {endpoint, seconds?}
//                                                          -> 201 {url, expires_at?}
//
// `endpoint` is the address at which the recipient reaches S3: "https://s3.example.com". A link
// lasts an hour by default, and at most a week.
//
// The user "console-links" signs all links. It is created with the first one and may only read
// objects. Deleting its key ends all links; disabling it also refuses new ones (409 conflict).
#pragma once

#include "admin/data/s3_calls.h"
#include "core/access/users.h"

namespace keelson::admin {

// `users` is null if S3 checks no signatures. The link is a plain URL then, without `expires_at`.
api::HttpResponse make_link(const BucketCall& call, const std::string& key, access::Users* users);

}  // namespace keelson::admin
