// The command `keelsonctl recover` on a running cluster.
// Tested by tests/real/operations/test_recovery.py.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>

#include "admin/requests/json_body.h"
#include "tools/ctl/operator.h"

namespace keelson::ctl {

namespace json = boost::json;

namespace {

constexpr const char* kWaitsForAcceptance =
    "a shard with gaps cannot finish its move, and may hold up its clients and the repair, until "
    "you run `keelsonctl recover --accept-lost-values`";

std::vector<std::string> names_in(const json::object& object, std::string_view name) {
  const json::value* const list = object.if_contains(name);
  const auto names =
      json::try_value_to<std::vector<std::string>>(list != nullptr ? *list : nullptr);
  return names ? *names : std::vector<std::string>();
}

void print_names(const char* label, const std::vector<std::string>& names) {
  if (!names.empty()) fmt::print("{}: {}\n", label, fmt::join(names, ", "));
}

// The nodes do not know how far the damage spreads.
bool is_unmeasured(const json::object& group) {
  const json::object* const replica = group.at("replica").if_object();
  return replica != nullptr && admin::flag_in(*replica, "is_damaged") &&
         !(group.contains("greatest_loss") && group.at("greatest_loss").is_object());
}

bool may_yet_be_measured(const json::object& group) {
  return admin::flag_in(group, "is_being_measured");
}

void print_damage(const json::object& group, const json::object& replica) {
  const std::uint64_t entries = admin::number_in(replica, "unreadable_entries");
  if (entries > 0) fmt::print("  It cannot read {} entries of its log\n", entries);
  const json::value* const state = replica.if_contains("unreadable_state");
  if (state != nullptr && state->is_object()) {
    fmt::print("  Its state is damaged. No replica can read {} single rows and {} ranges of rows\n",
               admin::number_in(state->get_object(), "rows"),
               admin::number_in(state->get_object(), "ranges"));
  }
  if (is_unmeasured(group) && !may_yet_be_measured(group)) {
    fmt::print("  It is damaged, and ALL ITS DATA MAY BE LOST. The nodes can vouch for no row\n");
  } else if (is_unmeasured(group)) {
    fmt::print(
        "  It is damaged, and ALL ITS DATA MAY BE LOST. Repeat this command: the nodes may yet "
        "find out how much they can read\n");
  } else if (admin::flag_in(replica, "is_damaged")) {
    const json::object& loss = group.at("greatest_loss").as_object();
    const std::uint64_t ranges = admin::number_in(loss, "ranges");
    fmt::print("  With the writes that depend on it, the damage costs at most {} rows{}\n",
               admin::number_in(loss, "rows"),
               ranges == 0 ? "" : fmt::format(", and in {} ranges ALL ROWS MAY BE LOST", ranges));
  }
}

void print_lost_group(const json::object& group) {
  const std::string id = admin::text_in(group, "id");
  const bool has_keys = admin::flag_in(group, "has_keys");
  const json::object* const replica = group.at("replica").if_object();
  if (replica == nullptr) {
    return fmt::print(
        "{} has no replica left. It would start empty{}\n"
        "  A stopped machine that these nodes do not know, such as one that joined later, may "
        "still have it. First start every machine that has its disk\n",
        id, has_keys ? ": ALL ITS DATA IS LOST" : ", and it has no keys");
  }
  fmt::print("{} (voters {}) would continue from {}, at index {}{}\n", id,
             fmt::join(names_in(group, "voters"), ", "), admin::text_in(*replica, "node"),
             admin::number_in(*replica, "index"),
             has_keys ? ". Any later writes are lost" : ". It has no keys");
  print_damage(group, *replica);
}

void print_plan(const json::object& plan, const std::vector<std::string>& groups) {
  for (const json::value& value : plan.at("lost").as_array()) {
    const json::object& group = value.as_object();
    if (std::ranges::count(groups, admin::text_in(group, "id")) == 0) continue;
    print_lost_group(group);
    print_names("  Its voters would be", names_in(group, "new_voters"));
    print_names("  These need a snapshot before they count", names_in(group, "need_snapshots"));
  }
  if (!plan.contains("rooms")) return;
  for (const json::value& value : plan.at("rooms").as_array()) {
    const json::object& room = value.as_object();
    fmt::print("{} needs {} MiB to save its rows, and has {} MiB free{}\n",
               admin::text_in(room, "node"), (admin::number_in(room, "needed_bytes") >> 20) + 1,
               admin::number_in(room, "free_bytes") >> 20,
               admin::flag_in(room, "restarts") ? ". It must restart first" : "");
  }
}

// The first question makes the nodes examine their damaged states.
Result<AdminAnswer> fetch_plan(AdminClient& client, const std::function<void()>& pause) {
  const auto must_wait = [](const json::value& group) {
    return may_yet_be_measured(group.as_object());
  };
  for (int round = 0;; ++round, pause()) {
    auto answer = client.get("recovery");
    const auto plan = answer ? admin::parse_object(answer->body) : std::nullopt;
    if (round == 3 || !plan || !plan->contains("lost") ||
        std::ranges::none_of(plan->at("lost").as_array(), must_wait)) {
      return answer;
    }
  }
}

// A machine's name covers its siblings.
std::string lost_flag(const std::vector<std::string>& silent) {
  std::vector<std::string> names;
  for (const std::string& node : silent) {
    if (std::ranges::count(names, node.substr(0, node.find('.'))) == 0) names.push_back(node);
  }
  return names.empty() ? "" : fmt::format("--lost {} ", fmt::join(names, ","));
}

std::string plan_flag(const json::object& losses) {
  std::vector<std::string> plans;
  for (const json::value& group : losses.at("lost").as_array())
    plans.push_back(admin::text_in(group.as_object(), "plan"));
  return fmt::format(" --plan {}", fmt::join(plans, ","));
}

json::object repair_in(const json::object& state) {
  const json::value* const repair = state.if_contains("repair");
  return repair != nullptr && repair->is_object() ? repair->get_object() : json::object();
}

// The losses come last, where the operator sees them.
void print_repair(const json::object& repair) {
  const std::string state = admin::text_in(repair, "state");
  if (state != "due" && state != "done") return;
  const json::array& findings = repair.at("findings").as_array();
  fmt::print("{}{}\n",
             state == "due" ? "A repair is under way, and no space is freed until it is done."
                            : "The last repair is done.",
             !findings.empty() ? " It found:"
             : state == "done" ? " It found no rows that disagree."
                               : "");
  if (admin::flag_in(repair, "waits_for_acceptance")) fmt::print("  {}\n", kWaitsForAcceptance);
  for (const bool is_loss : {false, true}) {
    for (const json::value& value : findings) {
      const json::object& finding = value.as_object();
      if (admin::flag_in(finding, "is_loss") != is_loss) continue;
      const std::string item = admin::text_in(finding, "item");
      fmt::print("  {:8}  {} {}: {}{}\n", is_loss ? "LOST" : "repaired",
                 admin::text_in(finding, "kind"), admin::text_in(finding, "name"),
                 admin::text_in(finding, "text"), item.empty() ? "" : ": " + item);
    }
  }
}

// Only the operator knows how old the last backup is.
void print_ways(const json::object& losses) {
  const std::vector<std::string> silent = names_in(losses, "silent");
  if (!silent.empty()) {
    fmt::print("If {} can start with the old data directory, do that first.\n",
               fmt::join(silent, " or "));
  }
  fmt::print(
      "A recovery cannot be undone. Compare it with restoring your last backup, which loses the "
      "writes since that backup.\n");
}

std::vector<std::string> snapshots_in(const json::object& state) {
  std::vector<std::string> texts;
  if (!state.contains("snapshots")) return texts;
  for (const json::value& value : state.at("snapshots").as_array()) {
    const json::object& snapshot = value.as_object();
    texts.push_back(fmt::format("{} has received {} MiB of {}", admin::text_in(snapshot, "node"),
                                admin::number_in(snapshot, "received_bytes") >> 20,
                                admin::text_in(snapshot, "group")));
  }
  return texts;
}

void print_no_losses(const json::object& state) {
  print_names("snapshots on their way", snapshots_in(state));
  print_repair(repair_in(state));
  const std::vector<std::string> waiting = names_in(state, "without_leader");
  if (waiting.empty())
    return fmt::print("Every group has its majority. There is nothing to recover.\n");
  fmt::print(
      "Reads and writes fail in {} until there is a leader, and a majority has its state. That "
      "happens by itself, so there is nothing to recover.\n",
      fmt::join(waiting, ", "));
}

void print_losses(const json::object& losses) {
  print_names("nodes that answer", names_in(losses, "answered"));
  print_names("nodes that do not answer", names_in(losses, "silent"));
  if (losses.at("lost").as_array().empty()) return print_no_losses(losses);
  std::vector<std::string> groups;
  for (const json::value& group : losses.at("lost").as_array()) {
    groups.push_back(admin::text_in(group.as_object(), "id"));
  }
  print_plan(losses, groups);
  const json::object& affected = losses.at("affected").as_object();
  print_names("affected buckets", names_in(affected, "buckets"));
  print_names("affected tables", names_in(affected, "tables"));
  print_names("affected queues", names_in(affected, "queues"));
  print_names("these groups also hold the lists of all", names_in(affected, "catalogues"));
  print_names("no replica is left to name the affected", names_in(affected, "unknown"));
  print_names("not searched for copies that share lost bytes", names_in(affected, "unsearched"));
  print_ways(losses);
  if (const std::string obstacle = admin::text_in(losses, "obstacle"); !obstacle.empty())
    fmt::print("The recovery cannot begin yet: {}.\n", obstacle);
  const std::string lost = lost_flag(names_in(losses, "silent"));
  fmt::print(
      "Nothing was changed. To recover, {}run:\n    keelsonctl recover {}--accept-data-loss {}{}\n",
      lost.empty() ? "" : "make sure that the missing nodes are stopped, and ", lost,
      fmt::join(groups, ","), plan_flag(losses));
}

void print_lost_ranges(const json::array& ranges) {
  if (ranges.empty()) return;
  const json::object& first = ranges.front().as_object();
  if (admin::text_in(first, "from").empty() && admin::text_in(first, "to").empty()) {
    fmt::print(
        "  LOST      writes whose keys are not known. Any key may be missing, or be older\n");
  } else {
    fmt::print("  LOST      rows in {} places. The repair and the nodes' logs name them\n",
               ranges.size());
  }
  fmt::print("  Reads of lost data fail. `keelsonctl overview` names it, and says how to go on\n");
}

void print_recovered(const json::object& answer) {
  for (const json::value& value : answer.at("recovered").as_array()) {
    const json::object& group = value.as_object();
    const std::uint64_t index = admin::number_in(group, "index");
    fmt::print("{} continues on {}, {}\n", admin::text_in(group, "id"),
               admin::text_in(group, "node"),
               index == 0 ? "empty" : fmt::format("from index {}", index));
    if (group.contains("lost_ranges")) print_lost_ranges(group.at("lost_ranges").as_array());
  }
}

std::vector<std::string> common(const std::vector<std::string>& all,
                                std::vector<std::string> some) {
  std::erase_if(some, [&](const std::string& one) { return std::ranges::count(all, one) == 0; });
  return some;
}

}  // namespace

int Operator::show_losses() {
  const auto answer = fetch_plan(client_, [this] { pause(); });
  if (!answer || answer->status != 200) return explain("recover", answer);
  const auto losses = admin::parse_object(answer->body);
  if (options_.json || !losses || !losses->contains("lost")) {
    fmt::print("{}\n", answer->body);
  } else {
    print_losses(*losses);
  }
  return kDone;
}

int Operator::recover(const std::vector<std::string>& groups,
                      const std::vector<std::string>& machines,
                      const std::vector<std::string>& plans) {
  const auto asked = fetch_plan(client_, [this] { pause(); });
  const auto plan = asked ? admin::parse_object(asked->body) : std::nullopt;
  if (plan && plan->contains("lost") && !options_.json) print_plan(*plan, groups);
  json::object request{{"accept_data_loss", json::array(groups.begin(), groups.end())},
                       {"lost", json::array(machines.begin(), machines.end())}};
  if (!plans.empty()) request["plan"] = json::array(plans.begin(), plans.end());
  auto answer = client_.post("recovery", json::serialize(request));
  // The nodes go on reading large replicas after a request has used up its time.
  while (answer && is_unknown(*answer) && has_time()) {
    progress("waiting for the nodes to read their replicas");
    pause();
    answer = client_.post("recovery", json::serialize(request));
  }
  if (answer && answer->status != 200 && answer->status != 503) return explain("recover", answer);
  if (!answer && answer.error().code != ErrorCode::timed_out &&
      answer.error().code != ErrorCode::connection_lost) {
    return explain("recover", answer.error());
  }
  const auto done = answer ? admin::parse_object(answer->body) : std::nullopt;
  if (!done || !done->contains("recovered")) {
    fmt::print(stderr, "keelsonctl: recover: {}; run the command again to finish\n",
               answer ? text_field(answer->body, "message") : answer.error().message);
    return kUnknown;
  }
  if (options_.json) {
    fmt::print("{}\n", answer->body);
  } else {
    print_recovered(*done);
  }
  const int outcome = wait_until_recovered(groups, names_in(*done, "transactions"));
  if (outcome == kDone && !machines.empty()) {
    fmt::print(stderr,
               "A recovered group may have only one copy now: replace the lost machines, or remove "
               "them with `keelsonctl growth leave`.\n");
  }
  return outcome;
}

int Operator::wait_until_recovered(const std::vector<std::string>& groups,
                                   const std::vector<std::string>& transactions) {
  for (; has_time(); pause()) {
    const auto answer = client_.get("recovery");
    if (!answer || answer->status != 200) continue;
    const json::object state = admin::parse_object(answer->body).value_or(json::object());
    const auto waiting = common(groups, names_in(state, "without_leader"));
    // A transaction may also need a group that was not named.
    const bool is_all_up = names_in(state, "without_leader").empty();
    const std::size_t open = common(transactions, names_in(state, "transactions")).size();
    if (!waiting.empty()) {
      const std::vector<std::string> snapshots = snapshots_in(state);
      progress(fmt::format("waiting for a leader of {}, and for a majority to have its state{}{}",
                           fmt::join(waiting, ", "), snapshots.empty() ? "" : ": ",
                           fmt::join(snapshots, ", ")));
    } else if (open > 0 && is_all_up) {
      progress(fmt::format("waiting for {} transactions to be settled", open));
    } else {
      fmt::print(stderr, "The groups serve again. {} of {} open transactions are settled.\n",
                 transactions.size() - open, transactions.size());
      if (is_all_up) return wait_until_repaired();
      fmt::print(stderr, "The repair waits for {}.\n",
                 fmt::join(names_in(state, "without_leader"), ", "));
      return kDone;
    }
  }
  fmt::print(stderr, "keelsonctl: recover: not finished in time; run the command again\n");
  return kUnknown;
}

int Operator::accept_lost_values() {
  const auto answer = client_.post("recovery", R"({"accept_lost_values":true})");
  if (!answer || answer->status != 200) return explain("recover", answer);
  const auto names =
      names_in(admin::parse_object(answer->body).value_or(json::object()), "accepted");
  if (names.empty()) {
    return report(answer->body, "No node knows of a loss that is not accepted yet.");
  }
  return report(answer->body,
                fmt::format("Readers now pass over:\n  {}", fmt::join(names, "\n  ")));
}

int Operator::repair(const std::string& discarded) {
  const json::object request =
      discarded.empty() ? json::object{{"repair", true}} : json::object{{"discard", discarded}};
  const auto answer = client_.post("recovery", json::serialize(request));
  if (!answer || answer->status != 204) return explain("recover", answer);
  const int outcome = wait_until_repaired();
  return outcome == kDone && options_.json ? show_losses() : outcome;
}

int Operator::wait_until_repaired() {
  for (; has_time(); pause()) {
    const auto answer = client_.get("recovery");
    const auto state =
        answer && answer->status == 200 ? admin::parse_object(answer->body) : std::nullopt;
    if (!state) continue;
    const json::object repair = repair_in(*state);
    const std::string stage = admin::text_in(repair, "state");
    if (stage != "due" && stage != "unknown") {
      if (!options_.json) print_repair(repair);
      return kDone;
    }
    if (admin::flag_in(repair, "waits_for_acceptance")) {
      fmt::print(stderr, "keelsonctl: recover: {}\n", kWaitsForAcceptance);
      return kUnknown;
    }
    progress("waiting for the repair");
  }
  fmt::print(stderr,
             "keelsonctl: recover: the repair goes on by itself; `keelsonctl recover` shows when "
             "it is done\n");
  return kUnknown;
}

}  // namespace keelson::ctl
