// Who may use the admin listener, as the flags of `keelson serve` say it.
#pragma once

#include <string>

#include "core/node/node.h"
#include "tools/server/file_flag.h"

namespace keelson::server {

struct AdminOptions {
  FileFlag token_file;
  bool open_off_loopback = false;
  // A TOML file of operators, who log in:
  //
  //   [[operator]]
  //   access_key = "alice"
  //   secret_key = "..."
  //   role = "full"          (or "read_only")
  FileFlag credentials_file;
  std::string session_key;  // In hex; or in a file.
  FileFlag session_key_file;
  FileFlag previous_session_key_file;
  FileFlag tls_cert;
  FileFlag tls_key;
  bool plaintext_off_loopback = false;
  bool insecure_cookies = false;
};

// Reads a listener's certificate and key. The result is empty if neither flag was given.
Result<raft::TlsMaterial> read_tls(const FileFlag& cert, const FileFlag& key);

void add_admin_flags(cli::Command& app, AdminOptions& options);

// Reads the files, and refuses what would let in more people than was meant. REQUIRES:
// config has its listeners and credentials. Errors: invalid_argument, naming the flag that would
// help.
Result<void> read_admin_options(const AdminOptions& options, NodeConfig& config);

}  // namespace keelson::server
