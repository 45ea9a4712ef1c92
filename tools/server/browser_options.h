// The flags about browsers, which `keelson serve` and `keelson dev` share.
#pragma once

#include <string>
#include <vector>

#include "core/node/node_config.h"
#include "tools/common/command_line.h"

namespace keelson::server {

struct BrowserOptions {
  std::vector<std::string> allowed_origins;
  std::string sandboxing = "shared";
};

// The options outlive the app.
void add_browser_flags(cli::Command& app, BrowserOptions& options);

void apply_browser_options(const BrowserOptions& options, NodeConfig& config);

}  // namespace keelson::server
