// Which service a request is for, where S3, DynamoDB, SQS and the console share one address.
#pragma once

#include <string>
#include <string_view>

#include "core/http/http.h"

namespace keelson::api {

enum class Service { s3, dynamodb, sqs };

// Returns the service that a request names, or "" if it names none. The first that applies:
//
//   1. the scope of its signature, in the header or in the query
//   2. X-Amz-Target
//   3. the User-Agent of the AWS CLI or an SDK, which is all that an unsigned REST call has
std::string named_service(const HttpRequest& head);

// Returns the region in the scope of the signature, or "" if there is none. Verifies nothing.
std::string signed_region(const HttpRequest& head);

// Returns the adapter for a request, by the head alone. The first that applies:
//
//   1. The request names a service. The S3 adapter takes STS, and refuses unsupported services.
//   2. It is a browser's preflight for "/", for a queue's URL or for X-Amz-Target: SQS, which
//      allows it for all services.
//   3. It has the shape of the query protocol, which S3 gives no meaning: SQS.
//   4. Everything else is S3.
//
// `host_is_bucket`: the Host header names a bucket, so that every path is a key.
Service service_of(const HttpRequest& head, bool host_is_bucket = false);

// Returns true if a query or a form has an Action of STS.
bool has_sts_action(std::string_view form);

// Returns an error that names the service, in the format that the request's client reads.
HttpResponse refuse_service(const HttpRequest& head, const std::string& service,
                            const std::string& request_id);

// Whether a request is for the console or the admin API, where they share the address, too: it is
// for /admin or anything below, and unsigned. A bucket called "admin" takes signed requests there.
bool is_for_console(const HttpRequest& head);

// Tells the unsigned writes of other AWS services from those of S3, where the client does not say.
//
// boto3 names no service in an unsigned request. DataBrew's DeleteDataset is "DELETE
// /datasets/NAME" with the same headers as S3's DeleteObject in a bucket "datasets". Such a request
// is refused, because a wrong guess would destroy data, and any signature makes it unambiguous.
// True for a PUT or DELETE by an AWS SDK that is, or may be, for another service. REQUIRES:
// named_service() is empty, and the Host header names no bucket.
bool may_be_write_of_other_service(const HttpRequest& head);

}  // namespace keelson::api
