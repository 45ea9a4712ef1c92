// The admin API of core/date, at /admin/api/v1/date. The leader of the default group answers it.
//
//   POST  {date: "2027-01-05T12:00:00Z"} needs the role "full", and answers {date}
//
// The operator confirms the true date, where the clocks alone cannot. 409 means that no clock is
// within ten minutes of it, or that a majority contradicts it.
#pragma once

#include "admin/requests/answers.h"
#include "core/date/majority_clock.h"

namespace keelson::admin {

api::HttpResponse serve_date(date::MajorityClock& clock, const api::HttpRequest& request,
                             const Caller& caller);

}  // namespace keelson::admin
