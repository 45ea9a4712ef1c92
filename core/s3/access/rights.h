// Which rights a request needs, by the names that AWS has given them: one table for all operations.
// Those of DeleteObjects depend on its body: it needs one for each key (deletes.h).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/http/http.h"
#include "core/s3/wire/request.h"

namespace keelson::api::s3 {

// The right to do something to a bucket, or to an object in it.
struct Right {
  std::string action;  // "s3:GetObject"
  std::string bucket = {};
  std::string key = {};      // Empty: the bucket itself.
  std::string version = {};  // The id of a version that the request names outside of its query.

  std::string arn() const;

  friend bool operator==(const Right&, const Right&) = default;
};

// All of these are needed. Empty for what everyone may ask (OPTIONS).
std::vector<Right> rights_of(const HttpRequest& http, const Request& request);

// Returns the permissions that depend on the body of a request.
std::vector<Right> rights_of_body(const Request& request, BytesView body);

// For one key of DeleteObjects. `names_version`: a certain version is to go.
std::vector<Right> rights_to_delete(const HttpRequest& http, std::string_view bucket,
                                    std::string_view key, bool names_version);

}  // namespace keelson::api::s3
