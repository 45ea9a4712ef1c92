// Tested by tests/real/operations/test_bootstrap.py.
#include "tools/ctl/bootstrap.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <boost/json.hpp>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <optional>

#include "core/node/founding.h"
#include "core/storage/data_directory.h"
#include "tools/common/files.h"
#include "tools/ctl/operator.h"

namespace keelson::ctl {

namespace {

using Steady = std::chrono::steady_clock;

// The request is there while this object lives.
class Request {
 public:
  explicit Request(const std::string& directory) : path_(directory + "/" + kBootstrapRequest) {}
  ~Request() { unlink(path_.c_str()); }
  Request(const Request&) = delete;
  Request& operator=(const Request&) = delete;

  Result<void> make() const {
    const int file = open(path_.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644);
    if (file < 0) {
      return Error{ErrorCode::io_error,
                   fmt::format("cannot create {}: {}", path_, std::strerror(errno))};
    }
    close(file);
    return {};
  }

 private:
  const std::string path_;
};

// Returns nothing while no node has claimed the directory. The node holds the directory's lock, so
// the file is read directly.
Result<std::optional<storage::Identity>> identity_in(const std::string& directory) {
  const std::string path = directory + "/IDENTITY";
  if (::access(path.c_str(), F_OK) != 0 && errno == ENOENT)
    return std::optional<storage::Identity>();
  TRY(const std::string text, keelson::files::read(path));
  TRY(storage::Identity identity, storage::decode_identity(text));
  return std::optional(std::move(identity));
}

// Sleeps a moment. Returns false if the operator has interrupted the command, whose signals are
// blocked so that the request is withdrawn.
bool pause_briefly() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) sigaddset(&signals, signal);
  sigprocmask(SIG_BLOCK, &signals, nullptr);
  const timespec pause{.tv_sec = 0, .tv_nsec = 20'000'000};
  return sigtimedwait(&signals, nullptr, &pause) < 0;
}

// Errors: invalid_argument (the node is in a cluster that this command has not created),
// unavailable (nothing has happened), io_error, corrupt.
Result<storage::Identity> await_cluster(const std::string& directory, Steady::time_point end) {
  const Request request(directory);
  std::optional<storage::Identity> identity;
  for (bool is_asked = false; pause_briefly() && Steady::now() < end;) {
    TRY(identity, identity_in(directory));
    if (!identity) continue;
    const auto founder = identity->founders.find(identity->node_id);
    const bool is_founder =
        founder != identity->founders.end() && founder->second == identity->incarnation;
    if (is_founder) return *identity;
    if (!identity->founders.empty()) {
      return Error{ErrorCode::invalid_argument,
                   fmt::format("cluster {} exists already, and {} has joined it",
                               identity->cluster_id, to_string(identity->node_id))};
    }
    if (!std::exchange(is_asked, true)) TRY(request.make());
  }
  if (!identity) {
    return Error{ErrorCode::unavailable,
                 fmt::format("no node has started with the data directory {}", directory)};
  }
  return Error{ErrorCode::unavailable,
               fmt::format("{} has not created a cluster. It must run without --join, have the "
                           "lowest id of its --peers, and reach them all; its log says more",
                           to_string(identity->node_id))};
}

}  // namespace

int bootstrap(const std::string& directory, std::chrono::seconds patience, bool as_json) {
  const auto identity = await_cluster(directory, Steady::now() + patience);
  if (!identity) {
    fmt::print(stderr, "keelsonctl: bootstrap: {}\n", identity.error().message);
    return identity.error().code == ErrorCode::unavailable ? kUnreachable : kFailed;
  }
  boost::json::array founders;
  std::string names;
  for (const auto& [node, incarnation] : identity->founders) {
    founders.emplace_back(to_string(node));
    names += (names.empty() ? "" : ", ") + to_string(node);
  }
  const std::string cluster = to_string(storage::identity_of_cluster(identity->founders));
  const boost::json::object told{
      {"cluster_id", identity->cluster_id}, {"identity", cluster}, {"founders", founders}};
  fmt::print("{}\n", as_json ? boost::json::serialize(told)
                             : fmt::format("cluster {} is bootstrapped by {}; its identity is {}",
                                           identity->cluster_id, names, cluster));
  return kDone;
}

}  // namespace keelson::ctl
