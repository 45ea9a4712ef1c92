// Tells the requests of browsers from those of programs, and finds the page behind a request.
//
// A browser sends what any site tells it to, from inside its user's network. So a listener that
// asks for no secret must judge the page. It goes by headers that a page cannot choose:
//
//   Origin           names the page. Only a GET or HEAD can lack it
//   Sec-Fetch-Site   relates the page to this host. It is sent only over HTTPS and to loopback
//   Referer          names the page, unless the page withholds it
//   Host             is the page's own name if its site has pointed that name here (DNS rebinding)
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/http/http.h"

namespace keelson::api {

struct RequestSource {
  enum class Kind {
    trusted,       // A program, a trusted page, or an address that a person has typed.
    foreign_link,  // Another page shows the URL in a tab or as media, and cannot read it.
    foreign_page,
    foreign_host,  // Any site may own the name under which the browser has come.
  };
  Kind kind = Kind::trusted;
  std::string origin = {};  // The origin that is not trusted, or "null" if the browser hides it.
};

// The pages from loopback, and those of the origins that the operator has named.
class TrustedPages {
 public:
  // An origin looks like "https://app.example:8443", and "*" stands for all. Errors:
  // invalid_argument.
  static Result<TrustedPages> parse(const std::vector<std::string>& origins);

  RequestSource source_of(const HttpRequest& request) const;
  // Returns true for a browser's request under a name that is not known to be this node's.
  bool has_foreign_host(const HttpRequest& request) const;
  // Returns true if the page has the origin that it asks, also behind a proxy that rewrites Host.
  // REQUIRES: the resource never grants a CORS preflight.
  bool is_same_origin(const HttpRequest& request) const;

 private:
  bool names(std::string_view origin) const;
  bool trusts(std::string_view origin) const;

  std::vector<std::string> origins_;  // In the form that browsers send.
  bool trusts_all_ = false;
};

// Returns true if a page of any other origin has caused the request, even one from loopback.
bool is_cross_origin(const HttpRequest& request);

// Returns "--allow-origin" with this origin, or an empty text if the flag cannot name it alone.
std::string flag_to_allow(std::string_view origin);

// Makes a browser show the response in an origin of its own, which has no cookies and no rights at
// this host. A response that has a Content-Security-Policy keeps it.
void sandbox(HttpResponse& response);

}  // namespace keelson::api
