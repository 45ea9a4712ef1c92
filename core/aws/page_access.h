// Pages in a browser may use the listener, whatever site they come from (Cross-Origin Resource
// Sharing), as those of AWS allow. For services without rules of their own: a bucket of S3 has
// some. A node without keys refuses foreign pages before this (core/node/key_requirement.h).
#pragma once

#include <optional>

#include "core/http/http.h"

namespace keelson::api {

// The answer to OPTIONS, with which a browser asks before it sends a page's request. It carries no
// signature, so answer it before authentication. Nothing for any other method.
std::optional<HttpResponse> answer_preflight(const HttpRequest& request);

// Lets a page read the answer to its request. Meant for every answer, errors too: without this a
// page learns only that something failed. Give an empty request for one that the HTTP server
// refuses: its head may be incomplete.
void allow_pages(const HttpRequest& request, HttpResponse& response);

}  // namespace keelson::api
