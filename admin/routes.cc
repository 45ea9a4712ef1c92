// Tested by tests/tools/gtest/test_applications.py.
#include "admin/routes.h"

#include <algorithm>

#include "core/node/node.h"
#include "core/node/siblings.h"

namespace keelson {

bool RouteCall::believes_it_leads() const {
  return node.siblings().is_leader();
}

bool RouteCall::is_rightful_leader() const {
  return probes_.is_rightful_leader(Deadline{request.arrived + node.config().probe_timeout});
}

Result<void> check_routes(const std::vector<Route>& routes) {
  for (const Route& route : routes) {
    const auto refused = [&](const char* why) {
      return Error{ErrorCode::invalid_argument, "the route '" + route.path + "' " + why};
    };
    if (!route.path.starts_with('/') || route.path.find_first_of("?# ") != std::string::npos)
      return refused("needs a path such as /primary, without a query");
    if ((route.path + "/").starts_with("/admin/")) return refused("would hide the admin API");
    if (std::ranges::count(routes, route.path, &Route::path) > 1) return refused("is repeated");
    if (!route.answer) return refused("has no function");
  }
  return {};
}

RoutedHandler::RoutedHandler(const Clock& clock, Node& node, const std::vector<Route>& routes,
                             api::HttpHandler& behind)
    : node_(node),
      routes_(routes),
      behind_(behind),
      probes_(clock, &node.siblings(), node.metrics(), {.listener = "admin"}) {}

const Route* RoutedHandler::route_of(const api::HttpRequest& head) const {
  const auto found = std::ranges::find(routes_, head.raw_path, &Route::path);
  return found == routes_.end() ? nullptr : &*found;
}

api::HttpHandler& RoutedHandler::handler_of(const api::HttpRequest& head) {
  return route_of(head) != nullptr ? *this : behind_.handler_of(head);
}

api::HttpResponse RoutedHandler::handle(const api::HttpRequest& request, Deadline deadline) {
  const Route* const route = route_of(request);
  if (route == nullptr) return behind_.handle(request, deadline);
  return route->answer(RouteCall(request, node_, probes_));
}

api::HttpResponse RoutedHandler::refusal(const api::HttpRequest& head, int status,
                                         std::string_view message) const {
  return behind_.refusal(head, status, message);
}

}  // namespace keelson
