// keelsonctl: the operator's hand on a cluster, through the admin listener of any node.
//
// Exit codes: 0 done, 1 refused or impossible, 2 bad usage, 3 the outcome is not known, 4 nothing
// has happened and asking again later may help.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <fstream>
#include <functional>
#include <sstream>

#include "admin/operator_request.h"
#include "core/base/text.h"
#include "core/base/version.h"
#include "tools/command_line.h"
#include "tools/ctl/backup.h"
#include "tools/ctl/operator.h"

namespace keelson::ctl {

namespace {

struct Options {
  std::string admin = "http://127.0.0.1:8080";
  std::string token_file;
  std::string ca_file;
  OperatorOptions common;
  ChangeOptions change;
  ShardOptions shard;
  UserOptions user;
  GrowthOptions growth;
  std::string target;
  std::string out;
  RestoreOptions restore;
  std::vector<std::string> nodes;  // "n1=DIR".
  bool no_wait = false;
  bool waits = false;
  bool forced = false;
};

Result<std::string> read_token(const std::string& path) {
  if (path.empty()) return std::string();
  std::ifstream file(path);
  if (!file) return Error{ErrorCode::invalid_argument, "--token-file: cannot read " + path};
  std::ostringstream text;
  text << file.rdbuf();
  const auto token = plain_text(text.str());
  if (!token) return Error{ErrorCode::invalid_argument, path + " " + token.error().message};
  return std::string(without_margins(*token));
}

int bad_usage(const Error& error) {
  fmt::print(stderr, "keelsonctl: {}\n", error.message);
  return kBadUsage;
}

// Runs `work` with a client on a fiber.
int with_client(const Options& options,
                const std::function<int(Scheduler&, AdminClient&)>& work) {
  auto token = read_token(options.token_file);
  if (!token) return bad_usage(token.error());
  auto address = parse_admin_url(options.admin);
  if (!address) return bad_usage(address.error());
  std::unique_ptr<ServerTls> tls;
  if (address->is_https) {
    auto made = ServerTls::make(options.ca_file);
    if (!made) return bad_usage(made.error());
    tls = *std::move(made);
  }
  Reactor reactor;
  StackPool stacks;
  Scheduler scheduler(reactor.clock(), stacks);
  reactor.add(scheduler);
  AdminClient client(reactor, scheduler, *std::move(address), *std::move(token), std::move(tls));
  int code = kFailed;
  scheduler.spawn("keelsonctl", [&] {
    code = work(scheduler, client);
    reactor.stop();
  });
  reactor.run();
  reactor.remove(scheduler);
  scheduler.kill_all();
  return code;
}

int with_operator(const Options& options, const std::function<int(Operator&)>& work) {
  return with_client(options, [&](Scheduler& scheduler, AdminClient& client) {
    Operator op(scheduler, client, options.common);
    return work(op);
  });
}

int change_shards(Options& options, int (Operator::*change)(const ShardOptions&)) {
  auto key = parse_key(options.shard.key);
  if (!key) return bad_usage({ErrorCode::invalid_argument, "KEY: " + key.error().message});
  options.shard.key = *std::move(key);
  return with_operator(options, [&](Operator& op) { return (op.*change)(options.shard); });
}

// Of "n1=DIRECTORY" for each node.
Result<void> read_directories(Options& options) {
  for (const std::string& text : options.nodes) {
    const std::size_t equals = text.find('=');
    const auto node = admin::parse_node_id(text.substr(0, equals));
    if (equals == std::string::npos || equals + 1 == text.size() || !node) {
      return Error{ErrorCode::invalid_argument,
                   fmt::format("--node: '{}' is not of the form n1=DIRECTORY", text)};
    }
    std::string directory = text.substr(equals + 1);
    while (directory.size() > 1 && directory.ends_with('/')) directory.pop_back();
    if (!options.restore.directories.emplace(*node, std::move(directory)).second) {
      return Error{ErrorCode::invalid_argument, "--node: one node stands twice"};
    }
  }
  return {};
}

int recover(Options& options) {
  if (const auto read = read_directories(options); !read) return bad_usage(read.error());
  const auto& [node, directory] = *options.restore.directories.begin();
  return go_on_alone(node, directory, options.restore.cluster_id);
}

int restore(Options& options) {
  if (const auto read = read_directories(options); !read) return bad_usage(read.error());
  options.restore.json = options.common.json;
  return restore_backup(options.restore);
}

// A subcommand with the options that all of its kind share.
CLI::App* add(CLI::App& app, const std::string& name, const std::string& help) {
  return app.add_subcommand(name, help)->fallthrough();
}

void add_group(CLI::App& command, Options& options) {
  command.add_option("--group", options.common.groups, "g0, g1, ...; default: all groups");
}

CLI::App* add_change(CLI::App& app, Options& options, const std::string& name,
                     const std::string& help) {
  CLI::App* const command = add(app, name, help);
  add_group(*command, options);
  command->add_option("--expect", options.change.expected_index,
                      "Only if the configuration still has this index");
  if (name != "replace") {
    command->add_option("node", options.change.node, "n1, n2, ...")->required();
  }
  return command;
}

CLI::App* add_shard_change(CLI::App& app, Options& options, const std::string& name,
                           const std::string& help) {
  CLI::App* const command = add(app, name, help);
  command->add_option("key", options.shard.key,
                      "Percent-encoded (%41 or A), or s3://BUCKET/OBJECT")->required();
  command->add_option("--expect", options.shard.expected_version,
                      "Only if the shard map still has this version");
  return command;
}

void add_user_commands(CLI::App& app, Options& options) {
  struct Verb {
    const char* name;
    const char* help;
    const char* id = nullptr;  // What it has besides the user's name.
  };
  constexpr Verb kVerbs[] = {
      {"show", "Its access keys and policies"},
      {"add", "Make a user, who may do nothing yet"},
      {"remove", "Let a user go, with all keys, policies and sessions"},
      {"enable", "Let its keys be used again"},
      {"disable", "Refuse its keys"},
      {"add-key", "Make an access key, and show its secret once"},
      {"remove-key", "Take an access key away", "KEY"},
      {"put-policy", "Say what it may do", "POLICY"},
      {"remove-policy", "Take a policy away", "POLICY"},
  };
  CLI::App* const user = add(app, "user", "Who may use S3, and for what");
  user->require_subcommand(1);
  add(*user, "list", "All users")->callback([&options] { options.user.verb = "list"; });
  for (const Verb& verb : kVerbs) {
    CLI::App* const command = add(*user, verb.name, verb.help);
    command->add_option("name", options.user.name, "The user")->required();
    if (verb.id != nullptr) {
      command->add_option("id", options.user.id, verb.id)->required()->option_text(verb.id);
    }
    if (std::string_view(verb.name) == "put-policy") {
      command->add_option("file", options.user.file, "Its document, in JSON")->required();
    }
    command->callback([&options, verb] { options.user.verb = verb.name; });
  }
}

CLI::App* add_growth_commands(CLI::App& app, GrowthOptions& options) {
  CLI::App* const growth = add(app, "growth", "Show and control automatic placement");
  growth->require_subcommand(0, 1);
  const auto verb = [&](const char* name, const char* help, const char* argument = nullptr) {
    CLI::App* const command = add(*growth, name, help);
    if (argument != nullptr) command->add_option(argument, options.name)->required();
    return command->callback([&options, name] { options.verb = name; });
  };
  CLI::App* const on = verb("on", "Let the cluster move replicas and leads, or change a setting");
  on->add_option("--replicas", options.replicas, "Voters of each group; 3 at first");
  on->add_option("--lost-after-ms", options.lost_after_ms,
                 "Replace a machine that is silent for this long; 15 minutes at first");
  on->add_option("--groups-per-machine", options.groups_per_machine,
                 "Split groups until there are this many; 2 at first. 0: never split or merge");
  on->add_option("--split-bytes", options.split_bytes, "Split a larger group; 2 GiB at first")
      ->transform(CLI::AsSizeValue(false));
  on->add_option("--split-load-us", options.split_load_us,
                 "Split a group that needs more microseconds a second; 500000 at first");
  verb("off", "Cancel all tasks and stop planning");
  for (CLI::App* const command : {verb("pause", "Stop moves"), verb("resume", "Allow moves")}) {
    command->add_option("what", options.name, "Default: both")
        ->transform(CLI::IsMember({"balance", "repair"}, CLI::ignore_case));
  }
  verb("zone", "Name a machine's zone", "machine")->add_option("zone", options.place)->required();
  verb("rack", "Name a machine's rack", "machine")->add_option("rack", options.place)->required();
  verb("leave", "Move everything off a machine, then remove it", "machine");
  verb("keep", "Let a leaving machine stay", "machine");
  verb("pin", "Keep a group where it is", "group");
  verb("unpin", "Let a group move again", "group");
  CLI::App* const undo = verb("undo", "Cancel or reverse a task, and pin its group");
  undo->add_option("task", options.task)->required();
  return growth;
}

int run(int argc, char** argv) {
  Options options;
  CLI::App app{
      "The operator's hand on a Keelson cluster, through the admin listener of any node.\n"
      "Exit codes: 0 done, 1 refused or impossible, 2 bad usage, 3 the outcome is not known,\n"
      "4 nothing has happened and asking again later may help."};
  app.set_version_flag("--version", "keelsonctl " KEELSON_VERSION);
  app.require_subcommand(1);
  app.add_option("--admin", options.admin, "http(s)://HOST:PORT of a node's admin listener")
      ->capture_default_str()
      ->envname("KEELSON_ADMIN");
  app.add_option("--token-file", options.token_file, "File with the admin token")
      ->envname("KEELSON_ADMIN_TOKEN_FILE");
  app.add_option("--ca-file", options.ca_file,
                 "PEM file: who may sign an https listener's certificate; default: whom this "
                 "machine trusts")
      ->envname("KEELSON_ADMIN_CA_FILE");
  app.add_flag("--json", options.common.json, "For machines");
  app.add_option("--timeout", options.common.timeout_seconds, "Seconds to wait, for each group")
      ->capture_default_str()
      ->check(CLI::Range(1, 86400));

  CLI::App* const status = add(app, "status", "The groups, as the node sees them");
  CLI::App* const overview = add(app, "overview", "Is the cluster well, and if not, why?");
  overview->add_flag("--wait", options.waits,
                     "Until it is, and every member has caught up: then the next node may be "
                     "restarted");
  CLI::App* const members = add(app, "members", "Who belongs to a group, as its leader sees it");
  add_group(*members, options);
  CLI::App* const add_learner =
      add_change(app, options, "add-learner", "Admit a node, without a vote");
  add_learner->add_option("--address", options.change.address,
                          "HOST:PORT of its raft listener, unless every node was started with it");
  add_learner->add_flag("--wait", options.change.waits, "Until it has caught up");
  CLI::App* const promote = add_change(app, options, "promote", "Give a learner its vote");
  promote->add_flag("--force", options.change.forced, "Even if it has not caught up");
  CLI::App* const demote = add_change(app, options, "demote", "Take a voter's vote");
  CLI::App* const remove = add_change(app, options, "remove", "Let a member go");
  CLI::App* const replace =
      add_change(app, options, "replace", "Let a learner vote in the place of a voter, at once");
  replace->add_option("voter", options.change.voter, "Who leaves")->required();
  replace->add_option("learner", options.change.node, "Who votes from then on")->required();
  CLI::App* const transfer = add(app, "transfer-leader", "Hand the lead over");
  add_group(*transfer, options);
  transfer->add_option("--to", options.target, "Default: whose log is most caught up");
  CLI::App* const shards = add(app, "shards", "Which keys are in which group");
  CLI::App* const split =
      add_shard_change(app, options, "split", "Let a shard begin at the key");
  CLI::App* const move = add_shard_change(
      app, options, "move", "Move the shard that begins at the key ('': the first) to a group");
  move->add_option("group", options.shard.group, "g0, g1, ...")->required();
  move->add_flag("--wait", options.shard.waits, "Until it is there");
  add_user_commands(app, options);
  CLI::App* const growth = add_growth_commands(app, options.growth);
  CLI::App* const snapshot = add(app, "snapshot", "Let the node cut its logs now");
  add_group(*snapshot, options);
  CLI::App* const drain = add(app, "drain", "End the node in good order, and wait for it");
  drain->add_flag("--no-wait", options.no_wait, "Return at once");
  drain->add_flag("--force", options.forced, "Even if a group has no majority without it");
  CLI::App* const backup = add(app, "backup", "Take a backup of all groups, while serving");
  backup->add_option("--out", options.out, "File, made when the backup is whole")->required();
  CLI::App* const verify = add(app, "verify", "Check a backup, and show what is in it");
  verify->add_option("file", options.restore.from)->required();
  CLI::App* const make = add(app, "restore", "Make the directories of a new cluster of a backup");
  make->add_option("--from", options.restore.from, "The backup")->required();
  make->add_option("--cluster-id", options.restore.cluster_id, "Name of the new cluster")
      ->required();
  make->add_option("--node", options.nodes, "n1=DIRECTORY, for each node of the new cluster")
      ->required();

  CLI::App* const alone =
      add(app, "recover", "After the loss of a majority: see what a stopped node has, and let it "
                          "go on as a cluster of its own");
  alone->add_option("--node", options.nodes, "n1=DIRECTORY")->required()->expected(1);
  alone->add_option("--cluster-id", options.restore.cluster_id, "Its new name; without, only look");

  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return answer_parse_error(app, error, {argv + 1, argv + argc}, kBadUsage);
  }

  const auto change = [&](const char* verb) {
    options.change.verb = verb;
    return with_operator(options, [&](Operator& op) { return op.change(options.change); });
  };
  if (add_learner->parsed()) return change("learners");
  if (promote->parsed()) return change("promote");
  if (demote->parsed()) return change("demote");
  if (remove->parsed()) return change("remove");
  if (replace->parsed()) return change("replace");
  if (status->parsed()) return with_operator(options, [](Operator& op) { return op.status(); });
  if (overview->parsed()) {
    return with_operator(options, [&](Operator& op) { return op.overview(options.waits); });
  }
  if (members->parsed()) return with_operator(options, [](Operator& op) { return op.members(); });
  if (transfer->parsed()) {
    return with_operator(options, [&](Operator& op) { return op.transfer(options.target); });
  }
  if (shards->parsed()) return with_operator(options, [](Operator& op) { return op.shards(); });
  if (split->parsed()) return change_shards(options, &Operator::split);
  if (move->parsed()) return change_shards(options, &Operator::move);
  if (growth->parsed()) {
    return with_operator(options, [&](Operator& op) { return op.growth(options.growth); });
  }
  if (!options.user.verb.empty()) {
    return with_operator(options, [&](Operator& op) { return op.user(options.user); });
  }
  if (snapshot->parsed()) {
    return with_operator(options, [](Operator& op) { return op.snapshot(); });
  }
  if (drain->parsed()) {
    return with_operator(
        options, [&](Operator& op) { return op.drain(!options.no_wait, options.forced); });
  }
  if (backup->parsed()) {
    return with_client(options, [&](Scheduler& scheduler, AdminClient& client) {
      return take_backup(scheduler, client, options.out, options.common.json);
    });
  }
  if (alone->parsed()) return recover(options);
  if (verify->parsed()) return show_backup(options.restore.from, options.common.json);
  return restore(options);
}

}  // namespace

}  // namespace keelson::ctl

int main(int argc, char** argv) { return keelson::ctl::run(argc, argv); }
