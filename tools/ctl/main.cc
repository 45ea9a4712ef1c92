// keelsonctl: the operator's hand on a cluster, through the admin listener of any node.
//
// Exit codes: 0 done, 1 refused or impossible, 2 bad usage, 3 the outcome is not known, 4 nothing
// has happened and asking again later may help.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <functional>

#include "admin/cluster/operator_request.h"
#include "core/base/secret_list.h"
#include "core/base/text.h"
#include "core/base/version.h"
#include "tools/common/command_line.h"
#include "tools/common/files.h"
#include "tools/ctl/backup.h"
#include "tools/ctl/bootstrap.h"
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
  std::string time;
  std::string data_directory = "/var/lib/keelson";
  BackupOptions backup;
  RestoreOptions restore;
  std::vector<std::string> nodes;  // "n1=DIR".
  std::string survivor;            // "n1=DIR", for `recover`.
  std::string lost_groups;         // "g1,g4".
  std::vector<std::string> plans;  // Each is a list that `recover` has printed.
  std::string machines;            // "n1,n2,n3".
  std::string discarded;           // An id that a repair has listed.
  std::optional<std::uint64_t> replicas;
  bool repairs = false;
  bool accepts_lost_values = false;
  bool no_wait = false;
  bool waits = false;
  bool forced = false;
};

Result<std::string> read_token(const std::string& path) {
  if (path.empty()) return std::string();
  const auto text = files::read_after_signature(path);
  if (!text) return Error{ErrorCode::invalid_argument, "--token-file: " + text.error().message};
  const std::vector<std::string> tokens = split_secrets(*text);
  return tokens.empty() ? std::string() : tokens.front();
}

int bad_usage(const std::string& message) {
  fmt::print(stderr, "keelsonctl: {}\n", message);
  return kBadUsage;
}

// Runs `work` with a client on a fiber.
int with_client(const Options& options,
                const std::function<int(Scheduler&, AdminClient&)>& work) {
  auto token = read_token(options.token_file);
  if (!token) return bad_usage(token.error().message);
  auto address = parse_admin_url(options.admin);
  if (!address) return bad_usage(address.error().message);
  std::unique_ptr<ServerTls> tls;
  if (address->is_https) {
    auto made = ServerTls::make(options.ca_file);
    if (!made) return bad_usage(made.error().message);
    tls = *std::move(made);
  }
  Reactor reactor;
  StackPool stacks;
  Scheduler scheduler(reactor.clock(), stacks);
  reactor.add(scheduler);
  AdminClient client(reactor, scheduler, *std::move(address), *std::move(token), std::move(tls));
  int code = kFailed;
  scheduler.spawn("keelsonctl", [&] {
    try {
      code = work(scheduler, client);
    } catch (const std::exception& error) {
      // Boost.JSON throws where an answer lacks a member, or has one of another type.
      fmt::print(stderr, "keelsonctl: cannot use the answer of {}: {}\n", options.admin,
                 error.what());
      code = kUnknown;
    }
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
  if (!key) return bad_usage("KEY: " + key.error().message);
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
      return Error{ErrorCode::invalid_argument, "--node: a node is listed twice"};
    }
  }
  return {};
}

// Returns the items of a list such as "g1, g4".
std::vector<std::string> items_of(std::string_view list) {
  std::vector<std::string> items;
  for (std::size_t from = 0; from < list.size();) {
    const std::size_t end = std::min(list.find(',', from), list.size());
    items.emplace_back(without_margins(list.substr(from, end - from)));
    from = end + 1;
  }
  return items;
}

Result<void> read_layout(Options& options) {
  RestoreOptions& restore = options.restore;
  const auto wrong = [](std::string why) { return Error{ErrorCode::invalid_argument, why}; };
  if (options.machines.empty()) {
    return options.replicas ? wrong("--replicas needs --machines") : Result<void>();
  }
  for (const std::string& name : items_of(options.machines)) {
    const auto id = admin::parse_node_id(name);
    if (!id || core_of(*id) != 0) return wrong("--machines: '" + name + "' is not n1, n2, ...");
    if (!restore.machines.insert(*id).second)
      return wrong("--machines: " + name + " is listed twice");
  }
  for (const auto& [node, directory] : restore.directories) {
    if (!restore.machines.contains(node)) return wrong("--machines lacks " + to_string(node));
  }
  restore.replicas = options.replicas.value_or(restore.machines.size() == 1 ? 1 : 3);
  if (*restore.replicas > restore.machines.size() ||
      (*restore.replicas < 3 && restore.machines.size() > 1)) {
    return wrong("placement needs at least 3 replicas and as many machines, or a single machine");
  }
  return {};
}

int recover_groups(const Options& options) {
  if (!options.restore.cluster_id.empty()) return bad_usage("--cluster-id needs --node");
  if (options.lost_groups.empty()) return with_operator(options, &Operator::show_losses);
  std::vector<std::string> plans;
  for (const std::string& list : options.plans) {
    if (list.empty()) return bad_usage("--plan is empty: give it what `recover` has printed");
    std::ranges::move(items_of(list), std::back_inserter(plans));
  }
  return with_operator(options, [&](Operator& op) {
    return op.recover(items_of(options.lost_groups), items_of(options.machines), plans);
  });
}

int recover(Options& options) {
  if (!options.plans.empty() && options.lost_groups.empty())
    return bad_usage("--plan needs --accept-data-loss");
  const bool is_alone = options.survivor.empty() && options.lost_groups.empty() &&
                        options.machines.empty() && options.restore.cluster_id.empty();
  const bool repairs = options.repairs || !options.discarded.empty();
  if (options.accepts_lost_values) {
    if (is_alone && !repairs) return with_operator(options, &Operator::accept_lost_values);
    return bad_usage("--accept-lost-values recovers no group: use it alone");
  }
  if (repairs) {
    const auto repair = [&](Operator& op) { return op.repair(options.discarded); };
    if (is_alone) return with_operator(options, repair);
    return bad_usage(
        options.repairs ? "--repair recovers no group, and every recovery includes it: use it alone"
                        : "--discard recovers no group: use it alone");
  }
  if (options.survivor.empty()) return recover_groups(options);
  if (!options.lost_groups.empty()) {
    return bad_usage("--accept-data-loss is for a running cluster: leave out --node");
  }
  options.nodes = {options.survivor};
  if (const auto read = read_directories(options); !read) return bad_usage(read.error().message);
  const auto& [node, directory] = *options.restore.directories.begin();
  return go_on_alone(node, directory, options.restore.cluster_id);
}

int restore(Options& options) {
  if (const auto read = read_directories(options); !read) return bad_usage(read.error().message);
  if (const auto read = read_layout(options); !read) return bad_usage(read.error().message);
  options.restore.json = options.common.json;
  return restore_backup(options.restore);
}

// Holds what the chosen subcommand does. It returns the exit code.
using Action = std::function<int()>;

// Declares subcommands, and sets `chosen` to the action of the one that is given.
class Commands {
 public:
  Commands(const cli::Command& parent, Options& options, Action& chosen)
      : parent_(parent), options_(options), chosen_(chosen) {}

  cli::Command add(const std::string& name, const std::string& help, const Action& action) {
    cli::Command command = parent_.add_command(name, help);
    // A nested command is called before its parent, and wins.
    command.on_chosen([&chosen = chosen_, action] {
      if (!chosen) chosen = action;
    });
    return command;
  }

  // Declares a subcommand that talks to a node.
  cli::Command add_remote(const std::string& name, const std::string& help,
                          const std::function<int(Operator&)>& work) {
    return add(name, help, [&options = options_, work] { return with_operator(options, work); });
  }

  Commands below(const cli::Command& parent) const { return {parent, options_, chosen_}; }

 private:
  cli::Command parent_;
  Options& options_;
  Action& chosen_;
};

void add_group(cli::Command command, Options& options) {
  command.add("--group GROUP", options.common.groups, "Only this group: g0, g1, ...")
      .by_default("all groups");
}

void add_status_commands(Commands& commands, Options& options) {
  commands.add_remote("status", "Show the groups as this node sees them", &Operator::status);
  commands
      .add_remote("overview", "Show whether the cluster is healthy, and why not",
                  [&options](Operator& op) { return op.overview(options.waits); })
      .add_switch("--wait", options.waits,
                  "Wait until it is healthy and every member has caught up, so that the next node "
                  "may be restarted");
  add_group(commands.add_remote("members", "List the members of each group", &Operator::members),
            options);
}

void add_membership_commands(Commands& commands, Options& options) {
  ChangeOptions& change = options.change;
  const auto add = [&](const std::string& name, const char* verb, const char* help) {
    cli::Command command = commands.add_remote(name, help, [&change, verb](Operator& op) {
      change.verb = verb;
      return op.change(change);
    });
    add_group(command, options);
    command
        .add("--expect INDEX", change.expected_index,
             "Change only if the configuration still has this index")
        .by_default("any index");
    if (name != "replace") command.add("node ID", change.node, "The node: n1, n2, ...").required();
    return command;
  };
  cli::Command learner = add("add-learner", "learners", "Add a node as a non-voting member");
  learner.add("--address HOST:PORT", change.address, "The node's Raft address")
      .by_default("its address in --peers");
  learner.add_switch("--wait", change.waits, "Wait until it has caught up");
  add("promote", "promote", "Make a learner a voter")
      .add_switch("--force", change.forced, "Promote it even if it has not caught up");
  add("demote", "demote", "Make a voter a learner");
  add("remove", "remove", "Remove a member");
  cli::Command replace = add("replace", "replace", "Replace a voter with a learner in one step");
  replace.add("voter ID", change.voter, "The voter that leaves").required();
  replace.add("learner ID", change.node, "The learner that becomes a voter").required();
  cli::Command transfer =
      commands.add_remote("transfer-leader", "Transfer leadership to another node",
                          [&options](Operator& op) { return op.transfer(options.target); });
  add_group(transfer, options);
  transfer.add("--to ID", options.target, "The new leader").by_default("the most up-to-date voter");
}

void add_shard_commands(Commands& commands, Options& options) {
  commands.add_remote("shards", "Show which keys belong to which group", &Operator::shards);
  const auto add = [&](const char* name, const char* help, auto change) {
    cli::Command command =
        commands.add(name, help, [&options, change] { return change_shards(options, change); });
    command.add("key KEY", options.shard.key, "A percent-encoded key, or s3://BUCKET/OBJECT")
        .required();
    command
        .add("--expect VERSION", options.shard.expected_version,
             "Change only if the shard map still has this version")
        .by_default("any version");
    return command;
  };
  add("split", "Start a new shard at a key", &Operator::split);
  cli::Command move =
      add("move", "Move the shard that starts at a key ('' is the first)", &Operator::move);
  move.add("group GROUP", options.shard.group, "The destination: g0, g1, ...").required();
  move.add_switch("--wait", options.shard.waits, "Wait until the move has finished");
}

void add_user_commands(Commands& commands, UserOptions& options) {
  cli::Command user = commands.add("user", "Manage users, access keys and policies", {});
  user.require_commands(1);
  Commands verbs = commands.below(user);
  const auto add = [&](const std::string& verb, const char* help) {
    cli::Command command = verbs.add_remote(verb, help, [&options, verb](Operator& op) {
      options.verb = verb;
      return op.user(options);
    });
    if (verb != "list") command.add("name NAME", options.name, "The user's name").required();
    return command;
  };
  add("list", "List all users");
  add("show", "Show a user's access keys and policies");
  add("add", "Create a user without permissions");
  add("remove", "Delete a user with all keys, policies and sessions");
  add("enable", "Accept a user's keys again");
  add("disable", "Reject a user's keys");
  add("add-key", "Create an access key, and show its secret once");
  add("remove-key", "Delete an access key").add("id KEY", options.id, "The access key").required();
  cli::Command put = add("put-policy", "Add or replace a user's policy");
  put.add("id POLICY", options.id, "The policy's name").required();
  put.add("file FILE", options.file, "The policy document, in JSON").required();
  add("remove-policy", "Delete a policy")
      .add("id POLICY", options.id, "The policy's name")
      .required();
}

void add_growth_settings(cli::Command on, GrowthOptions& options) {
  on.set_footer("A setting that is left out keeps its value. The defaults are a new cluster's.");
  on.add("--replicas N", options.replicas, "Number of voters in each group").by_default("3");
  on.add("--lost-after-ms MS", options.lost_after_ms, "Replace a machine that is silent this long")
      .by_default("900000");
  on.add("--groups-per-machine N", options.groups_per_machine,
         "Target number of groups per machine; 0 never splits or merges groups")
      .by_default("2");
  on.add("--split-bytes BYTES", options.split_bytes, "Split a group that is larger than this")
      .size_units(1024)
      .by_default("2GiB");
  on.add("--split-load-us MICROSECONDS", options.split_load_us,
         "Split a group that uses more processor time per second than this")
      .by_default("500000");
}

void add_growth_commands(Commands& commands, GrowthOptions& options) {
  const auto work = [&options](const char* verb) {
    return [&options, verb](Operator& op) {
      options.verb = verb;
      return op.growth(options);
    };
  };
  cli::Command growth =
      commands.add_remote("growth", "Show and control automatic placement", work(""));
  growth.require_commands(0);
  Commands verbs = commands.below(growth);
  const auto add = [&](const char* verb, const char* help, const std::string& subject = {}) {
    cli::Command command = verbs.add_remote(verb, help, work(verb));
    if (!subject.empty()) command.add(subject + " ID", options.name, "The " + subject).required();
    return command;
  };
  add_growth_settings(add("on", "Turn on automatic placement, or change its settings"), options);
  add("off", "Cancel all tasks and stop planning");
  for (cli::Command command : {add("pause", "Pause moves"), add("resume", "Resume moves")}) {
    command.add("what KIND", options.name, "The kind of moves")
        .one_of_any_case({"balance", "repair"})
        .by_default("both");
  }
  add("zone", "Set a machine's zone", "machine")
      .add("zone NAME", options.place, "The zone")
      .required();
  add("rack", "Set a machine's rack", "machine")
      .add("rack NAME", options.place, "The rack")
      .required();
  add("leave", "Move everything off a machine, then remove it", "machine");
  add("keep", "Cancel a machine's removal", "machine");
  add("pin", "Keep a group where it is", "group");
  add("unpin", "Let a group move again", "group");
  add("undo", "Cancel or reverse a task, and pin its group")
      .add("task N", options.task, "The task's number")
      .required();
}

void add_node_commands(Commands& commands, Options& options) {
  const auto create = [&options] {
    return bootstrap(options.data_directory, std::chrono::seconds(options.common.timeout_seconds),
                     options.common.json);
  };
  commands.add("bootstrap", "Create a new cluster; run it beside the node of the lowest id", create)
      .add("--data-dir DIR", options.data_directory, "That node's data directory")
      .environment("KEELSON_DATA_DIR");
  add_group(commands.add_remote("snapshot", "Compact this node's logs now", &Operator::snapshot),
            options);
  commands
      .add_remote("confirm-date", "Confirm the cluster's date, so that expiry goes on",
                  [&options](Operator& op) { return op.confirm_date(options.time); })
      .add("time TIME", options.time,
           "The true time, such as 2027-01-05T12:00:00Z. Take it from no machine of the cluster")
      .required();
  cli::Command drain = commands.add_remote(
      "drain", "Stop this node gracefully, and wait until it has stopped",
      [&options](Operator& op) { return op.drain(!options.no_wait, options.forced); });
  drain.add_switch("--no-wait", options.no_wait, "Return without waiting");
  drain.add_switch("--force", options.forced, "Stop it even if a group then loses its majority");
}

void add_backup_commands(Commands& commands, Options& options) {
  const auto back_up = [&options](Scheduler& scheduler, AdminClient& client) {
    options.backup.json = options.common.json;
    return take_backup(scheduler, client, options.backup);
  };
  cli::Command take = commands.add("backup", "Back up all groups while the cluster keeps serving",
                                   [&options, back_up] { return with_client(options, back_up); });
  take.add("--out FILE", options.backup.out,
           "File to write, or - for standard output; a file appears when it is whole, and never "
           "replaces a better backup")
      .required();
  take.add_switch("--partial", options.backup.is_partial,
                  "Leave out the groups that have no majority");
  commands
      .add("verify", "Check a backup and show its contents",
           [&options] { return show_backup(options.restore.from, options.common.json); })
      .add("file FILE", options.restore.from, "The backup, or - for standard input")
      .required();
  cli::Command make = commands.add("restore", "Create a new cluster's directories from a backup",
                                   [&options] { return restore(options); });
  make.add("--from FILE", options.restore.from, "The backup, or - for standard input").required();
  make.add("--cluster-id NAME", options.restore.cluster_id, "The new cluster's name").required();
  make.add("--node ID=DIR", options.nodes, "A node of the new cluster and its directory; repeat it")
      .required();
  make.add("--machines IDS", options.machines,
           "Restore with placement: all machines of the new cluster, as in n1,n2,n3,n4")
      .by_default("every --node gets all groups");
  make.add("--replicas N", options.replicas, "Number of voters in each group, with --machines")
      .range(1, 99)
      .by_default("3");
}

void add_recover_command(Commands& commands, Options& options) {
  cli::Command command = commands.add("recover", "Rebuild groups that have lost their majority",
                                      [&options] { return recover(options); });
  command
      .add("--accept-data-loss GROUPS", options.lost_groups,
           "Rebuild these groups, as in g1,g4. Writes that only lost nodes had are gone")
      .by_default("only show what would be lost");
  command
      .add("--lost IDS", options.machines, "The lost machines, as in n4,n5; all others must answer")
      .by_default("none");
  command
      .add("--plan PLAN", options.plans, "Lose no more than this plan, which `recover` has printed")
      .by_default("accept whatever the nodes plan now");
  command.add_switch("--accept-lost-values", options.accepts_lost_values,
                     "Instead, let readers pass the data that is known to be lost");
  command.add_switch("--repair", options.repairs,
                     "Instead, only run the repair that follows every recovery");
  command
      .add("--discard ID", options.discarded,
           "Instead, remove the data of a table or queue that the repair lists without a record")
      .by_default("none");
  command
      .add("--node ID=DIR", options.survivor,
           "Instead, turn this stopped node, which has all groups, into a new cluster")
      .by_default("none");
  command
      .add("--cluster-id NAME", options.restore.cluster_id, "With --node: the new cluster's name")
      .by_default("only show what the node has");
}

int run(int argc, char** argv) {
  Options options;
  cli::Program program(
      "keelsonctl",
      "Manages a Keelson cluster through the admin listener of any node.\n"
      "Exit codes: 0 done, 1 refused or impossible, 2 bad usage, 3 the outcome is unknown,\n"
      "4 nothing happened and a later retry may succeed.",
      "keelsonctl " KEELSON_VERSION);
  program.require_commands(1);
  program.share_flags_with_commands();
  program.add("--admin URL", options.admin, "A node's admin listener: http(s)://HOST:PORT")
      .environment("KEELSON_ADMIN");
  program.add("--token-file FILE", options.token_file, "File with the admin token")
      .by_default("none")
      .environment("KEELSON_ADMIN_TOKEN_FILE");
  program.add("--ca-file FILE", options.ca_file, "PEM certificates of the authorities to trust")
      .by_default("the system's")
      .environment("KEELSON_ADMIN_CA_FILE");
  program.add_switch("--json", options.common.json, "Print JSON");
  program.add("--timeout SECONDS", options.common.timeout_seconds, "Time limit for each group")
      .range(1, 86400);

  Action chosen;
  Commands commands(program, options, chosen);
  add_status_commands(commands, options);
  add_membership_commands(commands, options);
  add_shard_commands(commands, options);
  add_user_commands(commands, options.user);
  add_growth_commands(commands, options.growth);
  add_node_commands(commands, options);
  add_backup_commands(commands, options);
  add_recover_command(commands, options);
  if (const auto exit_code = program.parse({argv + 1, argv + argc})) return *exit_code;
  return chosen();
}

}  // namespace

}  // namespace keelson::ctl

int main(int argc, char** argv) { return keelson::ctl::run(argc, argv); }
