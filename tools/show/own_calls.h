// The calls of a test's own clients. A report and a page begin with them, because the bug is most
// likely there.
#pragma once

#include <string>
#include <vector>

#include "scenarios/base/test_events.h"
#include "tools/show/timeline.h"

namespace keelson::show {

void add_own_call(const scenarios::OwnCallEvent& event, std::int64_t at, Timeline& timeline);
void add_own_log(const scenarios::OwnLogEvent& piece, std::int64_t at, Timeline& timeline);
// False if the test has only written to its log.
bool has_own_calls(const Timeline& timeline);

// Returns the calls with the faults and the log between them, by time. A call that is repeated at
// once with the same answer comes once, and so do polls that take turns. Without calls, it has only
// the log.
std::vector<OwnCall> calls_and_faults(const Timeline& timeline);

// Returns the first and the last of those as indented lines, and the parts of the storm.
std::string own_calls_as_text(const Timeline& timeline);
// Returns an empty text unless the run is shrunk.
std::string own_script_as_text(const Timeline& timeline);

}  // namespace keelson::show
