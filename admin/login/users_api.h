// UsersApi: who may do what on the S3 listener, besides the keys of the credentials file
// (core/access/users.h). Below /admin/api/v1/users, for the role "full" alone.
//
//   GET    ""                   {users:[{name, created_at, enabled}], next_token?}
//   POST   ""                   {user_name} -> 201 {name}; 409 already_exists
//   GET    /{u}                 {name, created_at, enabled, keys:[{access_key, created_at}],
//                               policies:[{name, document, etag}]}
//   PUT    /{u}                 {enabled} -> 204
//   DELETE /{u}                 204; its sessions end, too
//   POST   /{u}/keys            201 {access_key, secret_key}: the secret is not shown again
//   DELETE /{u}/keys/{k}        204
//   PUT    /{u}/policies/{p}    the document -> 204
//   DELETE /{u}/policies/{p}    204
//
// Writes of a policy take "If-Match" and "If-None-Match" (admin/requests/data_request.h).
// A change binds every request that starts after its answer, on every node.
#pragma once

#include <string>
#include <string_view>

#include "admin/requests/answers.h"
#include "core/access/users.h"

namespace keelson::admin {

class UsersApi {
 public:
  // The references outlive this object.
  UsersApi(const Clock& clock, RandomSource& random, kv::Store& store)
      : store_(store), users_(clock, random, store) {}

  // `rest` is the path behind "/admin/api/v1/users": empty, or with its slash.
  api::HttpResponse handle(const api::HttpRequest& request, const Caller& caller,
                           std::string_view rest, Deadline deadline);
  // Returns true if a node may still trust what it had read before the change at this path.
  bool may_be_cached(std::string_view rest, Deadline deadline);

 private:
  api::HttpResponse users(const api::HttpRequest& request, Deadline deadline);
  api::HttpResponse user(const api::HttpRequest& request, const std::string& name,
                         Deadline deadline);
  api::HttpResponse describe(const std::string& name, Deadline deadline);
  api::HttpResponse change_policy(const api::HttpRequest& request, const std::string& name,
                                  const std::string& policy, Deadline deadline);
  api::HttpResponse add_key(const std::string& name, Deadline deadline);

  kv::Store& store_;
  access::Users users_;
};

}  // namespace keelson::admin
