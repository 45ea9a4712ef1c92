// `keelson serve`: one production node, and how it works with a service manager.
#pragma once

#include "core/base/result.h"
#include "tools/server/serve_options.h"

namespace keelson::server {

// Runs until SIGTERM or SIGINT, then drains. A second signal ends the process at once.
Result<void> serve(const ServeOptions& given);

// These let the server work with a service manager such as systemd.

// Keeps SIGHUP from ending the process. It stays pending until a reactor takes it, so a reload
// during a start is carried out afterwards. REQUIRES: the process has no other thread yet.
void hold_back_reloads();

// Says that the start has succeeded, as sd_notify(3) does. Without NOTIFY_SOCKET in the environment
// it does nothing. Errors: io_error.
Result<void> notify_of_start();

}  // namespace keelson::server
