// What `keelson serve` can be told, by flags or by a file that has the same names as keys.
#pragma once

#include <string>
#include <vector>

#include "core/node/node.h"
#include "core/node/node_config.h"
#include "net/disk_syncs.h"
#include "net/stderr_log.h"
#include "tools/common/command_line.h"
#include "tools/server/admin_options.h"
#include "tools/server/file_flag.h"

namespace keelson::server {

// The flags about browsers, which `keelson serve` and `keelson dev` share.

struct BrowserOptions {
  std::vector<std::string> allowed_origins;
  std::string sandboxing = "shared";
};

// The options outlive the app.
void add_browser_flags(cli::Command& app, BrowserOptions& options);

void apply_browser_options(const BrowserOptions& options, NodeConfig& config);

// The flags as a person writes them; to_config() makes sense of them. A flag that sets a field of
// the node's configuration as it is has no member here: it writes into `config`.
struct ServeOptions {
  ServeOptions();

  NodeConfig config;  // With the server's own defaults.
  std::vector<std::string> arguments;  // All flags as they were given, for a recording.
  std::vector<std::string> warnings;   // The node logs these when it starts.
  std::string record_directory;        // Empty: nothing is recorded.
  std::uint64_t record_bytes = std::uint64_t{4} << 30;
  std::string config_file;  // Only for --help: combine_settings() removes the flag.
  std::string node_id;
  std::string data_dir;
  std::string peers;
  std::string advertise;
  FileFlag peer_secret_file;
  // A secret that no other machine has. A node that guards its data uses it if it was given neither
  // a peer secret nor a certificate, so that only its own cores can connect. Other nodes have none.
  Bytes private_peer_secret;
  FileFlag peer_cert;
  FileFlag peer_key;
  FileFlag peer_ca;
  FileFlag credentials_file;
  FileFlag tls_cert;
  FileFlag tls_key;
  std::string disk_io = "auto";
  std::string log_format = "text";
  AdminOptions admin;
  BrowserOptions browsers;
};

// Adds the flags to `app`. The options outlive the app.
void add_serve_flags(cli::Command& app, ServeOptions& options);

// Errors: invalid_argument, not_found (a file that a flag names); the message names the flag.
Result<NodeConfig> to_config(const ServeOptions& options);

// Returns the addresses at which other machines can use the node without an access key.
std::vector<Address> open_client_addresses(const NodeConfig& config);

// "auto", "io_uring" or "threads".
Result<DiskIo> parse_disk_io(const std::string& text);

// "text" or "json".
Result<LogFormat> parse_log_format(const std::string& text);

// "n1" or an error that names `flag`.
Result<NodeId> parse_node_id(const std::string& text, const std::string& flag);

}  // namespace keelson::server
