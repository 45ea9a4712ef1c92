// How a node was started, as its recording tells a replay: the flags, and the texts of the files
// that they name, secrets among them.
#pragma once

#include "core/base/bytes.h"
#include "tools/server/serve_options.h"

namespace keelson::server {

// `connections_max` is what the system lets the node have. Errors: invalid_argument: a file cannot
// be read.
Result<Bytes> describe_launch(const ServeOptions& options, std::size_t connections_max);

// Returns a launch for which config_of_launch() gives this error, so that a replay fails alike.
Bytes describe_failed_launch(const Error& error);

// Errors: invalid_argument.
Result<NodeConfig> config_of_launch(BytesView launch);

// Logs a line for each of the node's own certificates that is not valid at this time. The node runs
// anyway, because its clock may not be set yet.
void warn_of_invalid_certificates(const NodeConfig& config, std::int64_t wall_ms, EventLog& log);

// Logs a warning if the node has no access keys, and other machines can reach its data.
void warn_of_open_listeners(const NodeConfig& config, EventLog& log);

// Gives a running node what an operator may renew: keys and certificates. Where one cannot be used,
// the node keeps the old one, and says so in its log. Returns whether everything was taken.
bool renew(Node& node, EventLog& log, const Result<NodeConfig>& renewed);

}  // namespace keelson::server
