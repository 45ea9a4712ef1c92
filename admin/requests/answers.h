// What all endpoints of the admin API answer in the same way, and the checks that lead to it. A
// check that fails returns the refusal, which TRY() hands to the client.
#pragma once

#include <boost/json/fwd.hpp>
#include <initializer_list>
#include <string>
#include <string_view>

#include "admin/requests/caller.h"
#include "core/http/http.h"

namespace keelson::admin {

// A value, or what the client is answered instead.
template <typename T>
using OrRefusal = Result<T, api::HttpResponse>;

// 200 with the headers that all content has: nobody stores it, or guesses its type.
api::HttpResponse answer_of_type(std::string content_type);
api::HttpResponse json_answer(int status, std::string body);
api::HttpResponse json_answer(int status, const boost::json::object& body);
// 204: it is done, and there is nothing to say.
api::HttpResponse no_content();

// 400 invalid_request and 400 invalid_body; the message names the parameter or the field.
api::HttpResponse invalid_request(std::string_view message);
api::HttpResponse invalid_body(std::string_view message);

// 503 with that code; the client may try again in a second.
api::HttpResponse unavailable(std::string_view code, std::string_view message);
// 503 leader_unavailable. A request that may have been carried out has "outcome":"unknown".
api::HttpResponse leader_unavailable(std::string_view message, bool may_have_happened);
// Answers 400, 404, 409 or 503, by the error's code, with its message.
api::HttpResponse explain_error(const Error& error);
bool is_of_unknown_outcome(const api::HttpResponse& response);

// Whether the request's method says that it changes nothing: GET and HEAD.
bool is_read(const api::HttpRequest& request);

// 405, with the methods that are allowed here.
OrRefusal<void> expect_method(const api::HttpRequest& request,
                              std::initializer_list<std::string_view> allowed,
                              std::string_view message = {});
// 415 unless the request says that its body is JSON. A page of another site can have a browser send
// a POST, but not one of this type.
OrRefusal<void> expect_json(const api::HttpRequest& request);
// 403 for a caller who may only read.
OrRefusal<void> expect_full(const Caller& caller);
// The same, if the request is a write.
OrRefusal<void> expect_allowed(const api::HttpRequest& request, const Caller& caller);

}  // namespace keelson::admin
