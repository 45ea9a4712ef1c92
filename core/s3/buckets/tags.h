// Tags of buckets and objects.
#pragma once

#include <optional>
#include <string>

#include "core/http/xml.h"
#include "core/s3/store/call.h"

namespace keelson::api::s3 {

class Tags {
 public:
  // What `context` refers to outlives this object.
  explicit Tags(const Context& context) : context_(context) {}

  // All suspend, on the store only. Errors of the store apart: NoSuchBucket, InvalidBucketName; of
  // an object NoSuchKey, of a bucket NoSuchTagSet; of put, MalformedXML, InvalidTag, BadRequest; of
  // changes, OperationAborted.
  Answer get_of_bucket(const Call& call);
  Answer put_of_bucket(const Call& call);
  Answer remove_of_bucket(const Call& call);
  Answer get_of_object(const Call& call);
  Answer put_of_object(const Call& call);
  Answer remove_of_object(const Call& call);

 private:
  // Answers with the status if the object has the tags then.
  Answer change_object(const Call& call, const Fields& tags, int status);

  Context context_;
};

// Reads a list of Tag elements. Errors: MalformedXML, InvalidTag, BadRequest.
Outcome<Fields> tags_of_bucket(const XmlElement& list);
// Errors: InvalidTag, BadRequest.
Outcome<void> check_tags_of_bucket(const Fields& tags);

// Turns the document of a PutObjectTagging into the value of an x-amz-tagging header. Errors: those
// above.
Outcome<std::string> tagging_header(std::string_view document);

// Reads the document of a PutObjectTagging. Errors: those above.
Outcome<Fields> tags_of_document(std::string_view document);

// The tags that x-amz-tagging gives a new object; none if it is not there. Errors: InvalidArgument,
// InvalidTag, BadRequest.
Outcome<Fields> tags_of_header(const HttpHeaders& headers);

// The tags of a copy, as x-amz-tagging-directive says: its source's, or those of x-amz-tagging.
// Errors: as of tags_of_header().
Outcome<Fields> tags_of_copy(const HttpHeaders& headers, const Fields& of_source);

// The tags of a bucket by the API of S3 Control: ListTagsForResource, TagResource, UntagResource.
// They are the tags that GetBucketTagging has (tags.h); Terraform reads and writes them this way.
// Such a request names the bucket by its ARN, in the path, whatever its Host:
//
//   GET /v20180820/tags/arn:aws:s3:::BUCKET         with the header x-amz-account-id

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
