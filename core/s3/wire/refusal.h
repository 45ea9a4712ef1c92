// The errors of S3, as the API reference lists them, and the refusals made of them.
#pragma once

#include <string>
#include <string_view>

#include "core/base/result.h"
#include "core/http/http.h"

namespace keelson::api {

struct StoreFailure;

}  // namespace keelson::api

namespace keelson::api::s3 {

struct ErrorType {
  std::string_view code;
  int status;
  std::string_view message;
};

namespace error {

inline constexpr ErrorType access_denied{"AccessDenied", 403, "Access Denied"};
inline constexpr ErrorType access_forbidden{"AccessForbidden", 403, "Access Forbidden"};
inline constexpr ErrorType acl_not_supported{"AccessControlListNotSupported", 400,
                                             "The bucket does not allow ACLs"};
inline constexpr ErrorType acl_with_ownership{
    "InvalidBucketAclWithObjectOwnership", 400,
    "Bucket cannot have ACLs set with ObjectOwnership's BucketOwnerEnforced setting"};
inline constexpr ErrorType authorization_malformed{"AuthorizationHeaderMalformed", 400,
                                                   "The authorization header is malformed."};
inline constexpr ErrorType authorization_query{"AuthorizationQueryParametersError", 400,
                                               "The query's authorization is malformed."};
inline constexpr ErrorType bad_digest{"BadDigest", 400,
                                      "The digest you specified did not match what we received."};
inline constexpr ErrorType bad_request{"BadRequest", 400, "The request is malformed."};
inline constexpr ErrorType bucket_already_owned_by_you{
    "BucketAlreadyOwnedByYou", 409,
    "Your previous request to create the named bucket succeeded and you already own it."};
inline constexpr ErrorType bucket_not_empty{"BucketNotEmpty", 409,
                                            "The bucket you tried to delete is not empty."};
inline constexpr ErrorType conditional_conflict{
    "ConditionalRequestConflict", 409,
    "A conflicting operation occurred during processing. Nothing was changed; try again."};
inline constexpr ErrorType content_sha256_mismatch{
    "XAmzContentSHA256Mismatch", 400,
    "The provided 'x-amz-content-sha256' header does not match what was computed."};
inline constexpr ErrorType entity_too_large{
    "EntityTooLarge", 400, "Your proposed upload exceeds the maximum allowed object size."};
inline constexpr ErrorType entity_too_small{
    "EntityTooSmall", 400, "Your proposed upload is smaller than the minimum allowed size."};
inline constexpr ErrorType expired_token{"ExpiredToken", 400, "The provided token has expired."};
inline constexpr ErrorType incomplete_body{
    "IncompleteBody", 400, "You did not provide the number of bytes that the headers announce."};
inline constexpr ErrorType internal_error{"InternalError", 500,
                                          "We encountered an internal error."};
inline constexpr ErrorType invalid_access_key_id{
    "InvalidAccessKeyId", 403, "The access key ID you provided does not exist in our records."};
inline constexpr ErrorType invalid_argument{"InvalidArgument", 400, "Invalid argument."};
inline constexpr ErrorType invalid_bucket_name{"InvalidBucketName", 400,
                                               "The specified bucket is not valid."};
inline constexpr ErrorType invalid_bucket_state{
    "InvalidBucketState", 409, "The request is not valid with the current state of the bucket."};
inline constexpr ErrorType invalid_retention_period{
    "InvalidRetentionPeriod", 400,
    "The retention period must be a positive number, and not too long."};
inline constexpr ErrorType invalid_digest{
    "InvalidDigest", 400, "The Content-MD5 or checksum you specified is not valid."};
inline constexpr ErrorType invalid_location{"InvalidLocationConstraint", 400,
                                            "The specified location constraint is not valid."};
inline constexpr ErrorType invalid_part{
    "InvalidPart", 400,
    "One or more of the specified parts could not be found, or its entity tag did not match."};
inline constexpr ErrorType invalid_part_order{"InvalidPartOrder", 400,
                                              "The list of parts was not in ascending order."};
inline constexpr ErrorType invalid_policy{"InvalidPolicyDocument", 400,
                                          "The form's policy is none."};
inline constexpr ErrorType invalid_range{"InvalidRange", 416,
                                         "The requested range is not satisfiable."};
inline constexpr ErrorType invalid_request{"InvalidRequest", 400, "Invalid request."};
inline constexpr ErrorType invalid_tag{"InvalidTag", 400, "The tag provided was not a valid tag."};
inline constexpr ErrorType invalid_token{"InvalidToken", 400,
                                         "The provided security token is not valid here."};
inline constexpr ErrorType invalid_uri{"InvalidURI", 400, "Couldn't parse the specified URI."};
inline constexpr ErrorType key_too_long{"KeyTooLongError", 400, "Your key is too long."};
inline constexpr ErrorType malformed_policy{"MalformedPolicy", 400,
                                            "The policy is not in valid JSON, or has errors."};
inline constexpr ErrorType malformed_trailer{"MalformedTrailerError", 400,
                                             "The request's trailing fields are malformed."};
inline constexpr ErrorType malformed_xml{"MalformedXML", 400,
                                         "The XML you provided was malformed."};
inline constexpr ErrorType metadata_too_large{
    "MetadataTooLarge", 400, "Your metadata headers exceed the maximum allowed metadata size."};
inline constexpr ErrorType method_not_allowed{
    "MethodNotAllowed", 405, "The specified method is not allowed against this resource."};
inline constexpr ErrorType missing_content_length{
    "MissingContentLength", 411, "You must provide the Content-Length HTTP header."};
inline constexpr ErrorType missing_security_header{"MissingSecurityHeader", 400,
                                                   "Your request was missing a required header."};
inline constexpr ErrorType no_such_bucket{"NoSuchBucket", 404,
                                          "The specified bucket does not exist."};
inline constexpr ErrorType no_such_bucket_policy{"NoSuchBucketPolicy", 404,
                                                 "The bucket policy does not exist"};
inline constexpr ErrorType no_such_cors{"NoSuchCORSConfiguration", 404,
                                        "The CORS configuration does not exist"};
inline constexpr ErrorType no_such_key{"NoSuchKey", 404, "The specified key does not exist."};
inline constexpr ErrorType no_such_object_lock{
    "NoSuchObjectLockConfiguration", 404,
    "The specified object does not have an ObjectLock configuration"};
inline constexpr ErrorType no_such_tag_set{"NoSuchTagSet", 404, "There is no tag set."};
inline constexpr ErrorType no_such_upload{
    "NoSuchUpload", 404,
    "The specified multipart upload does not exist, or was completed or aborted."};
inline constexpr ErrorType no_such_version{"NoSuchVersion", 404,
                                           "The specified version does not exist."};
inline constexpr ErrorType not_implemented{
    "NotImplemented", 501, "You asked for something that is not implemented. Nothing was changed."};
inline constexpr ErrorType operation_aborted{
    "OperationAborted", 409,
    "A conflicting operation is in progress against this resource. Nothing was changed; try "
    "again."};
inline constexpr ErrorType policy_too_large{
    "PolicyTooLarge", 400, "The policy is longer than 20480 bytes, the most that is allowed."};
inline constexpr ErrorType precondition_failed{
    "PreconditionFailed", 412, "At least one of the preconditions you specified did not hold."};
inline constexpr ErrorType request_time_too_skewed{
    "RequestTimeTooSkewed", 403,
    "The difference between the request time and the current time is too large."};
inline constexpr ErrorType request_timeout{
    "RequestTimeout", 400,
    "Your socket connection to the server was not read from or written to within the timeout "
    "period."};
inline constexpr ErrorType service_unavailable{"ServiceUnavailable", 503,
                                               "Please reduce your request rate or try again."};
inline constexpr ErrorType signature_does_not_match{
    "SignatureDoesNotMatch", 403,
    "The request signature we calculated does not match the signature you provided."};
inline constexpr ErrorType slow_down{"SlowDown", 503, "Please reduce your request rate."};

}  // namespace error

// What is wrong with a request.
struct Refusal {
  static Refusal of(const StoreFailure& failure);
  bool says_unknown() const;

  ErrorType error;
  std::string message = {};  // Says more than the error's own, unless empty.
  HttpHeaders headers = {};  // Of the answer.
  std::string region = {};   // That should have been signed for, unless empty.
  bool is_outdated = false;  // See StoreFailure.
};

template <typename T>
using Outcome = Result<T, Refusal>;
using Answer = Outcome<HttpResponse>;

}  // namespace keelson::api::s3
