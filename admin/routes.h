// Routes: paths that a program adds to the admin listener of its node, such as another leader
// probe. Like the probes, they need no token.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/http/http.h"
#include "core/probe/probe.h"

namespace keelson {

class Node;

// One request to a route.
class RouteCall {
 public:
  RouteCall(const api::HttpRequest& its_request, Node& its_node, api::Probes& probes)
      : request(its_request), node(its_node), probes_(probes) {}

  // True if the node takes itself for the leader. Another node may have replaced it long ago.
  bool believes_it_leads() const;
  // True only if a majority has confirmed the node's leadership since the request arrived. It may
  // suspend for the time of a probe.
  bool is_rightful_leader() const;

  const api::HttpRequest& request;
  Node& node;

 private:
  api::Probes& probes_;
};

struct Route {
  std::string path;  // It must match the whole path of a request.
  std::function<api::HttpResponse(const RouteCall& call)> answer;
};

// Errors: invalid_argument, if a path is not absolute, is repeated, or belongs to the admin API.
Result<void> check_routes(const std::vector<Route>& routes);

// Answers the routes, and leaves all other requests to the handler behind it.
class RoutedHandler : public api::HttpHandler {
 public:
  // The references outlive this object.
  RoutedHandler(const Clock& clock, Node& node, const std::vector<Route>& routes,
                api::HttpHandler& behind);

  api::HttpHandler& handler_of(const api::HttpRequest& head) override;
  api::HttpResponse handle(const api::HttpRequest& request, Deadline deadline) override;
  api::HttpResponse refusal(const api::HttpRequest& head, int status,
                            std::string_view message) const override;

 private:
  const Route* route_of(const api::HttpRequest& head) const;

  Node& node_;
  const std::vector<Route>& routes_;
  api::HttpHandler& behind_;
  api::Probes probes_;
};

}  // namespace keelson
