// The tags of a bucket by the API of S3 Control: ListTagsForResource, TagResource, UntagResource.
// They are the tags that GetBucketTagging has (tags.h); Terraform reads and writes them this way.
// Such a request names the bucket by its ARN, in the path, whatever its Host:
//
//   GET /v20180820/tags/arn:aws:s3:::BUCKET         with the header x-amz-account-id
#pragma once

#include <optional>
#include <string>

#include "core/s3/store/call.h"

namespace keelson::api::s3 {

// The ARN in the path, or nothing if this is no request of S3 Control. An object may have the same
// path; only the header tells them apart.
std::optional<std::string> tagged_resource(const HttpRequest& http);

// The bucket with this ARN. Errors: NotImplemented, for resources that are no buckets.
Outcome<std::string> bucket_of_arn(std::string_view arn);

// All suspend, on the store only. Errors of the store apart: NoSuchBucket, InvalidBucketName; of
// changes MalformedXML, InvalidTag, BadRequest, InvalidArgument, OperationAborted.
Answer list_tags_for_resource(const Context& context, const Call& call);
// Adds tags to those that are there, and replaces those with the same keys.
Answer tag_resource(const Context& context, const Call& call);
Answer untag_resource(const Context& context, const Call& call);

// S3 Control puts an <ErrorResponse> around the <Error> of S3. Its SDKs find no code without it.
std::string control_error_xml(std::string_view code, std::string_view message,
                              std::string_view request_id);

}  // namespace keelson::api::s3
