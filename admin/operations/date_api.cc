// Tested by tests/real/operations/test_date.py and the storm's part slow_start.
#include "admin/operations/date_api.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "admin/requests/json_body.h"
#include "core/date/dates.h"
#include "core/http/date.h"

namespace keelson::admin {

api::HttpResponse serve_date(date::MajorityClock& clock, const api::HttpRequest& request,
                             const Caller& caller) {
  TRY(expect_method(request, {"POST"}));
  TRY(expect_allowed(request, caller));
  TRY(const JsonBody body, JsonBody::of(request, {"date"}));
  TRY(const std::string text, body.text("date"));
  const auto told_ms = api::parse_iso_date(text);
  if (!told_ms) return bad_field("date", "must be a time in UTC, such as 2027-01-05T12:00:00Z");
  const bool is_taken = clock.confirm(*told_ms);
  const std::string shown = api::iso_date(date::to_show(clock));
  if (is_taken) return json_answer(200, boost::json::object{{"date", shown}});
  return api::json_error(
      409, "conflict",
      fmt::format("the cluster's clocks say {}, and not {}: set the wrong clock right first", shown,
                  api::iso_date(*told_ms)));
}

}  // namespace keelson::admin
