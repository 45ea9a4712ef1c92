// Tested by tests/real/operations/operator_test.py.
#include "tools/ctl/backup.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "admin/backup/go_on_alone.h"
#include "admin/backup/restore.h"
#include "core/base/result.h"
#include "core/http/date.h"
#include "core/raft/types.h"
#include "net/descriptor.h"
#include "net/os_random.h"
#include "net/real_env.h"
#include "tools/common/restore_marks.h"
#include "tools/ctl/backup_file.h"
#include "tools/ctl/operator.h"

namespace keelson::ctl {

namespace {

// The data directories that a restore is making. Each is marked (tools/common/restore_marks.h) from
// add() until keep(), however the process ends. A later restore takes such a directory over.
class NewDirectories {
 public:
  // Errors: invalid_argument (the directory has other files, or is being restored), io_error.
  Result<void> add(NodeId node, const std::string& directory);
  // Returns the empty folder that the caller is to fill.
  std::string temporary(NodeId node) const { return places_.at(node).temporary; }

  Result<void> keep();
  // Frees the space of a restore that has failed, and leaves the marks.
  void give_up();
  // Also removes the marks that this object has made, for a command that was refused.
  void withdraw();

 private:
  struct Place {
    RestoreMarks marks;
    std::filesystem::path temporary;
    bool was_marked = false;
    std::unique_ptr<Descriptor> lock;
  };

  std::map<NodeId, Place> places_;
};

// Tested by tests/real/operations/test_backup_files.py and operator_test.py.

namespace files = std::filesystem;

using FileNames = std::set<std::string>;

FileNames restored_names() {
  return {"IDENTITY", "IDENTITY.tmp", "KEYS_REQUIRED", "KEYS_REQUIRED.tmp", "LOCK", "state", "wal"};
}

FileNames files_in(const files::path& directory) {
  FileNames names;
  std::error_code code;
  for (files::directory_iterator each(directory, code), end; each != end; each.increment(code)) {
    names.insert(each->path().filename());
  }
  return names;
}

Result<void> check_has_only(const files::path& directory, const FileNames& allowed) {
  std::error_code code;
  if (!files::exists(directory, code)) return {};
  if (files::is_directory(directory, code) && std::ranges::includes(allowed, files_in(directory))) {
    return {};
  }
  return Error{ErrorCode::invalid_argument,
               directory.string() + " already exists: remove it, or name another directory"};
}

Result<void> remove_restored(const files::path& directory) {
  for (const std::string& name : restored_names()) {
    std::error_code code;
    files::remove_all(directory / name, code);
    if (!code) continue;
    return Error{ErrorCode::io_error,
                 "cannot remove " + (directory / name).string() + ": " + code.message()};
  }
  return {};
}

// Creates the directory and its parents durably.
Result<void> make_private(const files::path& directory) {
  std::error_code code;
  if (directory.empty() || files::exists(directory, code)) return {};
  TRY(make_private(directory.parent_path()));
  if (mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST)
    return failed("cannot make", directory);
  return sync_directory_of(directory);
}

Result<void> move_durably(const files::path& from, const files::path& to) {
  if (rename(from.c_str(), to.c_str()) != 0) return failed("cannot name", to);
  return sync_directory_of(to);
}

// The identity comes last: before it is there, the directory is no node's.
Result<void> move_up(const files::path& from, const files::path& to) {
  for (const std::string& name : files_in(from)) {
    if (name != "IDENTITY") TRY(move_durably(from / name, to / name));
  }
  TRY(move_durably(from / "IDENTITY", to / "IDENTITY"));
  std::error_code ignored;
  files::remove(from, ignored);
  return {};
}

Result<void> NewDirectories::add(NodeId node, const std::string& directory) {
  const RestoreMarks marks(directory);
  std::error_code code;
  const bool is_inside = files::exists(marks.directory, code);
  const files::path temporary = is_inside ? marks.inside : marks.beside;
  const bool was_marked = files::exists(temporary, code);
  FileNames allowed = {"lost+found", marks.inside.filename()};
  // An earlier restore may have ended while it moved its files up.
  if (files::exists(marks.inside / "IDENTITY", code)) {
    allowed.insert({"KEYS_REQUIRED", "LOCK", "state", "wal"});
  }
  TRY(check_has_only(marks.directory, allowed));
  TRY(check_has_only(temporary, restored_names()));
  TRY(make_private(temporary));
  auto lock = std::make_unique<Descriptor>(::open(temporary.c_str(), O_RDONLY | O_CLOEXEC));
  if (flock(lock->number(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    return Error{ErrorCode::invalid_argument, directory + " is already being restored"};
  }
  TRY(check_has_only(marks.directory, allowed));  // The lock's last holder may have just finished.
  places_.emplace(node, Place{marks, temporary, was_marked, std::move(lock)});
  TRY(remove_restored(marks.directory));
  return remove_restored(temporary);
}

Result<void> NewDirectories::keep() {
  for (const auto& [node, place] : places_) {
    const auto move = place.temporary == place.marks.inside ? move_up : move_durably;
    TRY(move(place.temporary, place.marks.directory));
  }
  return {};
}

void NewDirectories::give_up() {
  for (const auto& [node, place] : places_) (void)remove_restored(place.temporary);
}

void NewDirectories::withdraw() {
  give_up();
  for (const auto& [node, place] : places_) {
    std::error_code ignored;
    if (!place.was_marked) files::remove(place.temporary, ignored);
  }
}

}  // namespace

namespace json = boost::json;

namespace {

constexpr Duration kProgressInterval = std::chrono::seconds(1);
// Longer than it takes to elect a leader.
constexpr int kTriesMost = 10;
constexpr Duration kBetweenTries = std::chrono::milliseconds(500);

int fail(const char* what, const Error& error) {
  fmt::print(stderr, "keelsonctl: {}: {}\n", what, error.message);
  return kFailed;
}

// The file is kept, because it has all other data.
int exit_code_for(const char* command, const admin::backup::Summary& summary) {
  if (summary.lost_values.empty()) return kDone;
  return fail(command,
              {ErrorCode::corrupt,
               "the backup lacks the values that are listed as lost. The rest can be restored"});
}

void print_summary(const admin::backup::Summary& summary, const std::string& path, bool as_json,
                   std::FILE* to = stdout) {
  const admin::backup::Header& header = summary.header;
  const std::vector<GroupId> missing = header.gaps.value_or(admin::backup::Gaps()).missing();
  json::array groups;
  for (const auto& [group, bytes, digest, origin] : summary.groups) {
    groups.push_back(json::object{{"group_id", to_string(group.group)},
                                  {"index", group.index.value},
                                  {"term", group.term.value},
                                  {"snapshot_bytes", bytes},
                                  {"content_digest", fmt::format("{:016x}", digest)}});
    if (!as_json) {
      fmt::print(to, "{}: index {}, term {}, {} bytes, content {:016x}\n", to_string(group.group),
                 group.index.value, group.term.value, bytes, digest);
    }
  }
  std::set<std::string> lost;
  for (const auto& [key, name] : summary.lost_values) lost.insert(name);
  if (as_json) {
    json::array missing_names;
    for (const GroupId group : missing) missing_names.emplace_back(to_string(group));
    return fmt::print(to, "{}\n",
                      json::serialize(json::object{{"file", path},
                                                   {"cluster_id", header.cluster_id},
                                                   {"taken_ms", header.wall_ms},
                                                   {"bytes", summary.bytes},
                                                   {"groups", std::move(groups)},
                                                   {"lost", json::array(lost.begin(), lost.end())},
                                                   {"missing", std::move(missing_names)}}));
  }
  fmt::print(to, "{}: {} bytes, of cluster {}, taken at {}\n", path, summary.bytes,
             header.cluster_id, api::iso_date(header.wall_ms));
  for (const std::string& name : lost) {
    fmt::print(to, "LOST: {} was damaged on every replica, so this backup lacks its data\n", name);
  }
  if (missing.empty()) return;
  fmt::print(to, "This backup is PARTIAL: it lacks the keys of {}\n",
             admin::backup::names_of(missing));
}

struct Restored {
  admin::backup::Summary summary;
  admin::RestoredAccess access;
};

void warn_of_access(const Restored& restored) {
  const auto& [users, sessions] = restored.access;
  fmt::print(stderr,
             "Access is again as at the time of the backup, with its policies and ACLs. Repeat "
             "every later change.\n");
  if (!users.empty() || sessions > 0) {
    fmt::print(stderr, "These credentials are back, even if you have removed them since:\n");
  }
  for (const auto& [name, is_disabled, keys] : users) {
    fmt::print(stderr, "  user {}{}: {}{}\n", name, is_disabled ? " (disabled)" : "",
               fmt::join(keys, ", "), keys.empty() ? "no keys" : "");
  }
  if (sessions > 0) {
    fmt::print(stderr, "  temporary sessions: {}; each ends with the key that began it\n",
               sessions);
  }
  fmt::print(stderr, "{}: without --credentials, a node {}.\n",
             restored.summary.header.requires_keys
                 ? "Access keys are required"
                 : "The backup does not record that keys are required",
             restored.summary.header.requires_keys ? "refuses all clients" : "serves everybody");
}

// Runs `work` on a fiber of a node that has the directory as its disk.
Result<void> in_directory(NodeId node, const std::string& directory,
                          const std::function<Result<void>(Env&)>& work) {
  Reactor reactor;
  TRY(const auto real, RealEnv::open(reactor, {.node = to_string(node),
                                               .data_directory = directory}));
  std::optional<Result<void>> done;
  real->scheduler().spawn("restore", [&] {
    done = work(real->env());
    reactor.stop();
  });
  reactor.run();
  return *std::move(done);
}

Result<Restored> fill_directories(const RestoreOptions& options, const NewDirectories& made) {
  Restored restored;
  OsRandom random;
  const auto stream = random.stream("restore");
  storage::Identity identity;
  identity.cluster_id = options.cluster_id;
  for (const auto& [node, directory] : options.directories) {
    identity.founders[node] = Incarnation(1 + stream->below(UINT64_MAX));
  }
  for (const NodeId machine : options.machines) identity.founders.try_emplace(machine);
  for (const auto& [node, directory] : options.directories) {
    identity.node_id = node;
    identity.incarnation = identity.founders.at(node);
    const auto fill = [&](Env& env) -> Result<void> {
      admin::Restore work(env, identity, options.replicas);
      TRY(read_file(options.from, [&](BytesView piece) { return work.put(piece); }));
      TRY(restored.summary, work.finish());
      restored.access = work.restored_access();
      return {};
    };
    TRY(in_directory(node, made.temporary(node), fill));
    fmt::print(stderr, "{}: {} is made\n", to_string(node), directory);
  }
  return restored;
}

Result<Restored> restore(const RestoreOptions& options) {
  std::error_code code;
  const bool is_pipe = options.from == kStandardStream || files::is_fifo(options.from, code);
  if (is_pipe && options.directories.size() > 1) {
    return Error{ErrorCode::invalid_argument, "a pipe can fill only one --node: name a file"};
  }
  NewDirectories made;
  // The directories are marked first, because the check of a large file may be interrupted, too.
  const auto prepare = [&]() -> Result<void> {
    for (const auto& [node, directory] : options.directories) TRY(made.add(node, directory));
    if (!is_pipe) TRY(check_file(options.from));
    return {};
  };
  if (const auto prepared = prepare(); !prepared) {
    made.withdraw();
    return prepared.error();
  }
  auto restored = fill_directories(options, made);
  if (restored) {
    TRY(made.keep());
  } else if (!is_pipe && restored.error().code == ErrorCode::invalid_argument) {
    made.withdraw();
  } else {
    made.give_up();
    return Error{restored.error().code,
                 restored.error().message + ". No node starts there until a restore has finished"};
  }
  return restored;
}

// Asks again for a while if the node does not answer, or finds no leader. A group without a
// majority is not waited for.
Result<AdminAnswer> ask_for_backup(Scheduler& scheduler, AdminClient& client, bool is_partial,
                                   const std::function<Result<void>(BytesView)>& take) {
  const std::string endpoint = is_partial ? "cluster/backup?partial=true" : "cluster/backup";
  for (int tries = 1;; ++tries) {
    auto answer = client.send("GET", endpoint, "", take);
    const bool is_not_ready =
        answer ? answer->status == 503 && text_field(answer->body, "error") != "groups_down"
               : answer.error().code == ErrorCode::unavailable;
    if (!is_not_ready || tries == kTriesMost) return answer;
    fmt::print(stderr, "waiting: {}\n",
               answer ? text_field(answer->body, "message") : answer.error().message);
    scheduler.sleep_for(kBetweenTries);
  }
}

using Write = std::function<Result<void>(BytesView)>;

// Checks the backup while it passes to `write`. An error has been printed, and is the exit code.
Result<admin::backup::Summary, int> download(Scheduler& scheduler, AdminClient& client,
                                             const BackupOptions& options, const Write& write) {
  admin::backup::Reader reader(nullptr);
  std::uint64_t bytes = 0;
  bool is_refused = false;
  Instant told_at = scheduler.clock().now();
  const auto take = [&](BytesView piece) -> Result<void> {
    TRY(reader.put(piece));
    Result<void> written = write(piece);
    is_refused = !written;
    if (is_refused) return written;
    bytes += piece.size();
    if (scheduler.clock().now() - told_at < kProgressInterval) return {};
    told_at = scheduler.clock().now();
    const admin::backup::Summary& so_far = reader.so_far();
    fmt::print(stderr, "{} MiB, {} of {} groups\n", bytes >> 20, so_far.groups.size(),
               so_far.header.groups - so_far.header.absent().size());
    return {};
  };
  const auto answer = ask_for_backup(scheduler, client, options.is_partial, take);
  if (!answer) {
    fmt::print(stderr, "keelsonctl: backup: {}; {}\n", answer.error().message,
               options.out == kStandardStream ? "discard the output" : "nothing was kept");
    return int{is_refused || answer.error().code == ErrorCode::io_error ? kFailed : kUnreachable};
  }
  if (answer->status != 200) {
    const std::string code = text_field(answer->body, "error");
    const std::string message = text_field(answer->body, "message");
    const bool has_hint = code == "groups_down" && !options.is_partial;
    fmt::print(stderr, "keelsonctl: backup: {}{}\n", message.empty() ? code : message,
               has_hint ? "; --partial saves the others to a new file, and `keelsonctl recover` "
                          "says more"
                        : "");
    return int{answer->status == 503 ? kUnreachable : kFailed};
  }
  auto summary = reader.finish();
  if (!summary) return fail("backup", summary.error());
  return *std::move(summary);
}

}  // namespace

int take_backup(Scheduler& scheduler, AdminClient& client, const BackupOptions& options) {
  if (options.out == kStandardStream) {
    if (isatty(STDOUT_FILENO) != 0) {
      return fail("backup", {ErrorCode::invalid_argument,
                             "standard output is a terminal: redirect it, or name a file"});
    }
    std::signal(SIGPIPE, SIG_IGN);  // A reader that ends early is an error like any other.
    const auto summary = download(scheduler, client, options, [](BytesView piece) {
      return write_all(STDOUT_FILENO, piece, "standard output");
    });
    if (summary) print_summary(*summary, options.out, options.json, stderr);
    return summary ? exit_code_for("backup", *summary) : summary.error();
  }
  NewBackupFile file(options.out);
  if (const auto opened = file.open(); !opened) return fail("backup", opened.error());
  const auto summary =
      download(scheduler, client, options, std::bind_front(&NewBackupFile::write, &file));
  if (!summary) return summary.error();
  const auto notice = file.keep(*summary);
  if (!notice) return fail("backup", notice.error());
  if (!notice->empty()) fmt::print(stderr, "keelsonctl: backup: {}\n", *notice);
  print_summary(*summary, options.out, options.json);
  return exit_code_for("backup", *summary);
}

int go_on_alone(NodeId node, const std::string& directory, const std::string& cluster_id) {
  std::error_code code;
  if (!files::is_directory(directory, code)) {
    return fail("recover", {ErrorCode::invalid_argument, directory + " is not a directory"});
  }
  std::vector<admin::Remains> remains;
  const auto done = in_directory(node, directory, [&](Env& env) -> Result<void> {
    TRY(remains, cluster_id.empty() ? admin::look_at_remains(env)
                                    : admin::go_on_alone(env, cluster_id));
    return {};
  });
  if (!done) return fail("recover", done.error());
  for (const admin::Remains& group : remains) {
    fmt::print("{}: log up to index {}, term {}\n", to_string(group.group), group.last_index.value,
               group.last_term.value);
  }
  if (cluster_id.empty()) {
    fmt::print("Nothing was changed. Of several survivors, take the one with the latest term, then "
               "the highest index,\nand give its cluster another name: --cluster-id NAME\n");
  } else {
    fmt::print("{} is cluster {} now. Start it with that name; then add new nodes, with new "
               "directories.\nNever start the old ones again.\n",
               to_string(node), cluster_id);
  }
  return kDone;
}

int show_backup(const std::string& from, bool json) {
  const auto summary = check_file(from);
  if (!summary) return fail("verify", summary.error());
  print_summary(*summary, from, json);
  return exit_code_for("verify", *summary);
}

int restore_backup(const RestoreOptions& options) {
  const auto restored = restore(options);
  if (!restored) return fail("restore", restored.error());
  print_summary(restored->summary, options.from, options.json);
  warn_of_access(*restored);
  fmt::print(stderr, "start each node with --cluster-id {}; do not bootstrap\n",
             options.cluster_id);
  return kDone;
}

}  // namespace keelson::ctl
