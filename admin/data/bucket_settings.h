// Versioning, object lock and lifecycle rules of a bucket, below /admin/api/v1/s3/buckets/{b}.
//
//   GET    /settings     {versioning: "off", "enabled" or "suspended", lock?, rules:[rule]}
//   PUT    /versioning   {enabled} -> 204
//   PUT    /lock         {mode?, days?} -> 204: turns object lock on; both set a default retention
//   POST   /rules        {name, prefix?, days?, noncurrent_days?, upload_days?} -> 204;
//                        409 already_exists
//   DELETE /rules/{id}   204; the id is the rule's name in base64url
//
//   lock = {mode, days, years}; the mode is empty without a default retention
//   rule = {name, enabled, prefix, tags, size_over?, size_under?, days, date?, noncurrent_days,
//          versions_kept, upload_days, removes_markers}; 0 days means no such action
//
// A change of one rule keeps all others, also those that somebody writes at the same time.
#pragma once

#include "admin/data/s3_calls.h"

namespace keelson::admin {

api::HttpResponse describe_settings(const BucketCall& call);
api::HttpResponse set_versioning(const BucketCall& call);
api::HttpResponse set_default_lock(const BucketCall& call);
api::HttpResponse add_rule(const BucketCall& call);
api::HttpResponse remove_rule(const BucketCall& call, std::string_view id);

}  // namespace keelson::admin
