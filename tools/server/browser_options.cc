// Tested by tests/real/access/test_browsers.py.
#include "tools/server/browser_options.h"

namespace keelson::server {

void add_browser_flags(cli::Command& app, BrowserOptions& options) {
  app.add("--allow-origin ORIGIN", options.allowed_origins,
          "Origins whose pages may use a node without access keys, such as https://app.example, "
          "separated by commas; * allows all")
      .comma_separated()
      .by_default("only loopback");
  app.add("--sandbox-objects WHERE", options.sandboxing,
          "Where browsers show objects in a sandbox, away from the console: shared (at --listen), "
          "everywhere or nowhere")
      .one_of({"shared", "everywhere", "nowhere"});
}

void apply_browser_options(const BrowserOptions& options, NodeConfig& config) {
  config.allowed_origins = options.allowed_origins;
  config.sandboxing = options.sandboxing == "nowhere"      ? Sandboxing::nowhere
                      : options.sandboxing == "everywhere" ? Sandboxing::everywhere
                                                           : Sandboxing::shared;
}

}  // namespace keelson::server
