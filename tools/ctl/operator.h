// The commands of keelsonctl that speak to a running node. Each prints its result on standard
// output, progress on standard error, and returns the program's exit code (tools/ctl/main.cc).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/ctl/admin_client.h"
#include "tools/ctl/view.h"

namespace keelson::ctl {

enum ExitCode : int {
  kDone = 0,
  kFailed = 1,       // Refused, or it cannot be: the message says what to do.
  kBadUsage = 2,
  kUnknown = 3,      // It may have happened, or may yet happen.
  kUnreachable = 4,  // Nothing has happened; asking again later may help.
};

// A change of membership in every group that is meant.
struct ChangeOptions {
  std::string verb;  // Of the API: learners, promote, demote, remove, replace.
  std::string node;  // Of replace: the learner that is to vote.
  std::string voter;  // Of replace: who leaves.
  std::string address;
  bool forced = false;
  bool waits = false;  // Of learners: until it has caught up.
  std::optional<std::uint64_t> expected_index;
};

// A change of the shard map.
struct ShardOptions {
  std::string key;    // Where to split, or where the shard begins that is to move: parse_key().
  std::string group;  // Where to.
  bool waits = false;  // Until the move has ended.
  std::optional<std::uint64_t> expected_version;
};

// What is done about a user of S3.
struct UserOptions {
  std::string verb;
  std::string name;
  std::string id;    // Of an access key, or the name of a policy.
  std::string file;  // The policy's document.
};

// A command about automatic placement.
struct GrowthOptions {
  std::string verb;  // An empty verb shows the state.
  std::string name;  // Names a machine, a group, or what is paused.
  std::string place;  // Names a zone or a rack.
  std::uint64_t task = 0;
  std::optional<std::uint64_t> replicas;
  std::optional<std::uint64_t> lost_after_ms;
  std::optional<std::uint64_t> groups_per_machine;
  std::optional<std::uint64_t> split_bytes;
  std::optional<std::uint64_t> split_load_us;
};

struct OperatorOptions {
  std::vector<std::string> groups;  // Empty: all.
  bool json = false;
  int timeout_seconds = 60;
};

class Operator {
 public:
  // The arguments outlive this object.
  Operator(Scheduler& scheduler, AdminClient& client, OperatorOptions options)
      : scheduler_(scheduler), client_(client), options_(std::move(options)) {
    begin_to_wait();
  }

  int status();
  // Whether the cluster is well (kDone) or not (kFailed), and why. `waits`: until it is, and every
  // member has caught up, so that another node may be stopped.
  int overview(bool waits);
  int members();
  int change(const ChangeOptions& change);
  // To the node, or to whose log is most caught up.
  int transfer(const std::string& target);
  int snapshot();
  // `time` is typed, because this computer's clock may be the one that is in doubt.
  int confirm_date(const std::string& time);
  // `forced`: even if a group has no majority without the node.
  int drain(bool waits, bool forced);

  // shards.cc
  int shards();
  int split(const ShardOptions& options);
  int move(const ShardOptions& options);

  // growth.cc
  int growth(const GrowthOptions& options);

  // recover.cc
  int show_losses();
  // Without `plans`, the order accepts whatever the nodes plan now.
  int recover(const std::vector<std::string>& groups, const std::vector<std::string>& machines,
              const std::vector<std::string>& plans);
  // `discarded` is the id of a table or queue that has lost its record, or is empty.
  int repair(const std::string& discarded);
  // Lets readers pass the data that is known to be lost.
  int accept_lost_values();

  // users.cc
  int user(const UserOptions& options);

 private:
  struct ShardStep;
  // Errors: invalid_argument: the policy's file cannot be read.
  static Result<std::string> body_of_user(const UserOptions& options);
  Result<std::vector<std::string>> groups_meant();
  Result<GroupView> group_of_leader(const std::string& group);
  // Asks the leader. Errors: unavailable, connection_lost, timed_out; invalid_argument when asking
  // again is no use.
  Result<AdminAnswer> ask_leader(const std::string& endpoint);
  int change_group(const std::string& group, const ChangeOptions& change, bool& was_member);
  int tell_overview(const std::string& body, const std::string& why_not) const;
  int tell_changed(const std::string& group, std::uint64_t configuration_index);
  // Prints a result in the form that the user has chosen, and returns kDone.
  int report(const std::string& as_json, const std::string& as_text) const;
  int transfer_group(const std::string& group, const std::string& target);
  Result<ShardsView> shards_of_leader();
  int change_shards(const ShardStep& step);
  int wait_until_moved(const std::string& key, const std::string& group);
  int wait_until_recovered(const std::vector<std::string>& groups,
                           const std::vector<std::string>& transactions);
  int wait_until_repaired();
  void begin_to_wait();
  // Who has not caught up in which group, or why that is not known; nothing if all have.
  std::string who_lags();
  bool keeps_up(const std::string& group, const GroupView& view, const MemberView& member);
  int wait_until_caught_up(const std::string& group, const std::string& node);
  static bool is_unknown(const AdminAnswer& answer);
  int explain(const std::string& what, const Result<AdminAnswer>& answer);
  int explain(const std::string& what, const Error& error);
  template <typename Act>
  int for_each_group(const Act& act);
  void note_cause(const std::string& seen, std::string& cause) const;
  bool has_time() const;
  void pause();
  void progress(const std::string& text);

  Scheduler& scheduler_;
  AdminClient& client_;
  const OperatorOptions options_;
  Instant give_up_at_;
  std::string last_progress_;
};

}  // namespace keelson::ctl
