// Tested by tests/real/server/recorder_test.py.
#include "tools/server/launch.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <utility>

#include "core/node/secret_watch.h"
#include "core/transport/certificate_end.h"
#include "net/descriptor.h"

namespace keelson::server {

namespace {

// A file that has no name on any disk, for code that reads files by their paths.
class MemoryFile {
 public:
  explicit MemoryFile(const std::string& text) : file_(memfd_create("keelson", MFD_CLOEXEC)) {
    CHECK(file_.number() >= 0);
    CHECK(::write(file_.number(), text.data(), text.size()) == static_cast<ssize_t>(text.size()));
  }

  std::string path() const { return "/proc/self/fd/" + std::to_string(file_.number()); }

 private:
  const Descriptor file_;
};

void append_text(Bytes& out, const std::string& text) {
  append_u32(out, static_cast<std::uint32_t>(text.size()));
  out += text;
}

Result<std::deque<std::string>> texts_of(BytesView launch) {
  std::deque<std::string> texts;
  while (!launch.empty()) {
    const std::size_t size = launch.size() < 4 ? SIZE_MAX : read_u32(launch);
    if (size > launch.size() - std::min<std::size_t>(launch.size(), 4)) {
      return Error{ErrorCode::invalid_argument, "the recording does not say how it was started"};
    }
    texts.emplace_back(launch.substr(4, size));
    launch.remove_prefix(4 + size);
  }
  return texts;
}

// Parses the flags as they were given, and returns the files that they name.
Result<std::vector<FileFlag>> parse_flags(const std::vector<std::string>& arguments,
                                          cli::Program& app, ServeOptions& options) {
  add_serve_flags(app, options);
  options.arguments = arguments;
  TRY(app.parse_quietly(arguments));
  return given_files(app);
}

}  // namespace

Result<Bytes> describe_launch(const ServeOptions& options, std::size_t connections_max) {
  Bytes launch;
  append_text(launch, std::to_string(connections_max));
  append_text(launch, options.admin.session_key);  // Which the environment may have brought.
  append_text(launch, options.private_peer_secret);
  ServeOptions read;
  cli::Program app("keelson serve", "");
  TRY(const auto files, parse_flags(options.arguments, app, read));
  append_text(launch, std::to_string(files.size()));
  for (const FileFlag& file : files) {
    TRY(const std::string text, read_key_file({file.path, "--record"}));
    append_text(launch, text);
  }
  for (const std::string& argument : options.arguments) append_text(launch, argument);
  return launch;
}

Bytes describe_failed_launch(const Error& error) {
  Bytes launch;
  append_text(launch, error.message);
  return launch;
}

Result<NodeConfig> config_of_launch(BytesView launch) {
  TRY(auto texts, texts_of(launch));
  if (texts.size() == 1) return Error{ErrorCode::invalid_argument, texts.front()};
  const auto next = [&texts] {
    std::string text = texts.empty() ? "0" : std::move(texts.front());
    if (!texts.empty()) texts.pop_front();
    return text;
  };
  const std::size_t connections_max = std::strtoull(next().c_str(), nullptr, 10);
  const std::string session_key = next();
  const Bytes private_peer_secret = next();
  std::deque<MemoryFile> contents;
  for (std::size_t left = std::strtoull(next().c_str(), nullptr, 10); left > 0; --left) {
    contents.emplace_back(next());
  }
  ServeOptions options;
  cli::Program app("keelson serve", "");
  TRY(const auto files, parse_flags({texts.begin(), texts.end()}, app, options));
  options.admin.session_key = session_key;
  options.private_peer_secret = private_peer_secret;
  for (std::size_t i = 0; i < std::min(files.size(), contents.size()); ++i) {
    app.replace_value(files[i].flag, contents[i].path());
  }
  TRY(NodeConfig config, to_config(options));
  config.connections_max = connections_max;
  return config;
}

void warn_of_invalid_certificates(const NodeConfig& config, std::int64_t wall_ms, EventLog& log) {
  const std::pair<std::string, std::string> problems[] = {
      {"--peer-cert", raft::validity_problem(config.peer_tls.certificate, wall_ms)},
      {"--peer-ca", raft::validity_problem_of_all(config.peer_tls.authorities, wall_ms)},
      {"--tls-cert", raft::validity_problem(config.tls.certificate, wall_ms)},
      {"--admin-tls-cert", raft::validity_problem(config.admin_keys.tls.certificate, wall_ms)}};
  for (const auto& [flag, problem] : problems) {
    if (problem.empty()) continue;
    log.event("node", fmt::format("{}: the certificate {}; check this machine's clock, or replace "
                                  "the file and send SIGHUP",
                                  flag, problem));
  }
}

void warn_of_open_listeners(const NodeConfig& config, EventLog& log) {
  const std::vector<Address> open = open_client_addresses(config);
  if (open.empty()) return;
  log.event("node", fmt::format("warning: without --credentials, anyone who reaches {} may read "
                                "and change all data",
                                fmt::join(open, ", ")));
}

bool renew(Node& node, EventLog& log, const Result<NodeConfig>& renewed) {
  if (!renewed) {
    log.event("node", "reload failed; keeping the old settings: " + renewed.error().message);
    node.secret_watch().note_reload(/*has_failed=*/true);
    return false;
  }
  const std::vector<Error> errors = node.reload(*renewed);
  for (const Error& error : errors) log.event("node", "reload failed; " + error.message);
  if (errors.empty()) log.event("node", "access keys and certificates were read again");
  return errors.empty();
}

}  // namespace keelson::server
