// Checks the headers of a request against api_table.h. A write whose headers ask for something that
// Keelson would not carry out, or state a condition that it would not check, is refused.
#pragma once

#include <string_view>

#include "core/http/http.h"
#include "core/s3/wire/api_table.h"
#include "core/s3/wire/refusal.h"

namespace keelson::api::s3 {

// Errors: NotImplemented, which names the header; InvalidArgument, InvalidStorageClass,
// InvalidBucketOwnerAWSAccountID; AccessDenied if the client expects another owner.
Outcome<void> check_headers(const HttpHeaders& headers, const OperationRow& row);

// NotImplemented: "The parameter torrent implies functionality that is not implemented. ..."
Refusal not_supported(std::string_view kind, std::string_view name);

}  // namespace keelson::api::s3
