// Tested by tests/real/cluster/growth_test.py.
#include "admin/backup/backup_parts.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "admin/backup/backup_source.h"
#include "core/base/protobuf_record.h"
#include "core/runtime/sync.h"

namespace keelson::admin {

namespace {

constexpr BytesView kPartPrefix{"\0backup", 7};
constexpr Duration kPartCallTime = std::chrono::seconds(10);
// An open moment keeps the state's log from being cut, so an abandoned part must end.
constexpr Duration kPartIdleMax = std::chrono::seconds(60);
// A node has few moments, so the part of a node that has died must end before a backup gives up.
constexpr Duration kLeaseTime = std::chrono::seconds(4);
constexpr Duration kRenewInterval = kLeaseTime / 8;

}  // namespace

struct BackupParts::Request {
  enum class Kind { open, read, keep, close };

  Kind kind = Kind::open;
  Bytes backup;
  std::vector<GroupId> groups = {};  // A read names one.
  kv::Timestamp at = {};
  std::uint64_t chunk = 0;
  std::vector<GroupId> absent = {};
  bool is_leased = false;  // The sender renews the part in time. Only 0.12.0 reads this.
};

struct BackupParts::Reply {
  std::string refusal = {};
  bool is_conflict = false;
  raft::LogIndex index = {};
  raft::Term term = {};
  bool is_last = false;
  Bytes data = {};
};

constexpr auto wire_form(protobuf::Of<BackupParts::Request::Kind>) {
  using Kind = BackupParts::Request::Kind;
  return std::array{Kind::open, Kind::read, Kind::keep, Kind::close};
}
constexpr auto wire_form(protobuf::Of<BackupParts::Request>) {
  using protobuf::field;
  using Request = BackupParts::Request;
  return std::tuple(field(1, &Request::kind), field(2, &Request::backup),
                    field(3, &Request::groups), field(4, &Request::at), field(5, &Request::chunk),
                    field(6, &Request::absent), field(7, &Request::is_leased));
}
constexpr auto wire_form(protobuf::Of<BackupParts::Reply>) {
  using protobuf::field;
  using Reply = BackupParts::Reply;
  return std::tuple(field(1, &Reply::refusal), field(2, &Reply::is_conflict),
                    field(3, &Reply::index), field(4, &Reply::term), field(5, &Reply::is_last),
                    field(6, &Reply::data));
}

struct BackupParts::Part {
  std::unique_ptr<kv::StateMoment> moment;
  std::vector<GroupId> unread;
  Instant used_at;
  bool is_being_read = false;
  std::unique_ptr<raft::Snapshot> snapshot = {};  // Reads the first unread group.
  std::uint64_t next_chunk = 0;
};

// --- the node that was asked for the backup ---

// A fiber for each leader renews its part while this object lives and is read, and then closes it.
class BackupParts::Gathered : public kv::StateMoment {
 public:
  Gathered(BackupParts& parts, std::map<GroupId, NodeId> leaders)
      : parts_(parts),
        backup_(parts.env_.random.identifier()),
        leaders_(std::move(leaders)),
        use_(std::make_shared<Use>(parts.env_)) {}
  ~Gathered() override { use_->is_over.set(); }

  Result<void> begin(kv::Timestamp at, const std::vector<GroupId>& absent, Deadline deadline) {
    std::map<NodeId, std::vector<GroupId>> groups_of_node;
    for (const auto& [group, leader] : leaders_) groups_of_node[leader].push_back(group);
    for (const auto& [node, groups] : groups_of_node) {
      parts_.timers_.spawn("backup lease", [&parts = parts_, leader = node, backup = backup_,
                                            use = use_] { hold(parts, leader, backup, *use); });
      TRY(parts_.ask(node, {Request::Kind::open, backup_, groups, at, 0, absent, true}, deadline));
    }
    return {};
  }

  Result<std::unique_ptr<raft::Snapshot>> open(GroupId group) override;

  Result<Reply> read(GroupId group, std::uint64_t chunk) {
    use_->read_at = parts_.env_.clock.now();
    return parts_.ask(leaders_.at(group), {Request::Kind::read, backup_, {group}, {}, chunk},
                      Deadline::in(parts_.env_.clock, kPartCallTime));
  }

 private:
  // This object and its fibers share it, as either may end first.
  struct Use {
    explicit Use(Env& env) : is_over(env.scheduler), read_at(env.clock.now()) {}

    Event is_over;
    Instant read_at;
  };

  static void hold(BackupParts& parts, NodeId leader, const Bytes& backup, Use& use) {
    const Clock& clock = parts.env_.clock;
    const auto tell = [&](Request::Kind kind) {
      (void)parts.ask(leader, {kind, backup}, Deadline::in(clock, 2 * kRenewInterval));
    };
    while (!use.is_over.wait(Deadline::in(clock, kRenewInterval)) &&
           clock.now() - use.read_at < kPartIdleMax) {
      tell(Request::Kind::keep);
    }
    tell(Request::Kind::close);
  }

  BackupParts& parts_;
  const Bytes backup_;
  const std::map<GroupId, NodeId> leaders_;
  const std::shared_ptr<Use> use_;
};

class BackupParts::RemoteSnapshot : public raft::Snapshot {
 public:
  RemoteSnapshot(Gathered& gathered, GroupId group, Reply first)
      : gathered_(gathered),
        group_(group),
        label_{first.index, first.term, {}},
        last_{0, first.is_last, std::move(first.data)} {}

  const raft::StateLabel& label() const override { return label_; }

  Result<raft::SnapshotChunk> read(std::uint64_t number) override {
    if (number == last_.number) return last_;
    TRY(Reply reply, gathered_.read(group_, number));
    last_ = {number, reply.is_last, std::move(reply.data)};
    return last_;
  }

 private:
  Gathered& gathered_;
  const GroupId group_;
  const raft::StateLabel label_;
  raft::SnapshotChunk last_;
};

Result<std::unique_ptr<raft::Snapshot>> BackupParts::Gathered::open(GroupId group) {
  TRY(Reply first, read(group, 0));
  return std::unique_ptr<raft::Snapshot>(
      std::make_unique<RemoteSnapshot>(*this, group, std::move(first)));
}

BackupParts::BackupParts(Env& env, NodeId self, raft::RaftNode& raft, kv::StateStore& state,
                         Call call)
    : env_(env),
      self_(self),
      raft_(raft),
      state_(state),
      call_(std::move(call)),
      timers_(env.scheduler) {}

BackupParts::~BackupParts() = default;

Result<std::unique_ptr<kv::StateMoment>> BackupParts::gather(
    const std::map<GroupId, NodeId>& leaders, kv::Timestamp at, Deadline deadline,
    const std::vector<GroupId>& absent) {
  auto gathered = std::make_unique<Gathered>(*this, leaders);
  TRY(gathered->begin(at, absent, deadline));
  return std::unique_ptr<kv::StateMoment>(std::move(gathered));
}

Result<BackupParts::Reply> BackupParts::ask(NodeId node, const Request& request,
                                            Deadline deadline) {
  const auto fail = [node](const std::string& why, bool is_conflict = false) {
    return Error{is_conflict ? ErrorCode::conflict : ErrorCode::unavailable,
                 to_string(node) + " cannot give its part of the backup: " + why};
  };
  const Bytes sent = Bytes(kPartPrefix) + protobuf::encode_record(request);
  const Result<Bytes> bytes =
      node == self_ ? Result<Bytes>(*serve(sent)) : call_(node, sent, deadline);
  if (!bytes) return fail(bytes.error().message);
  if (!bytes->starts_with(kPartPrefix)) return fail("it is starting");
  auto reply =
      protobuf::decode_record<Reply>(BytesView(*bytes).substr(kPartPrefix.size()), "reply");
  if (!reply) return fail(reply.error().message);
  if (!reply->refusal.empty()) return fail(reply->refusal, reply->is_conflict);
  return reply;
}

// --- the leaders ---

std::optional<Bytes> BackupParts::serve(BytesView bytes) {
  if (!bytes.starts_with(kPartPrefix)) return std::nullopt;
  const auto request =
      protobuf::decode_record<Request>(bytes.substr(kPartPrefix.size()), "request");
  Result<Reply> reply = request ? carry_out(*request) : Result<Reply>(request.error());
  if (!reply) {
    const Error error = reply.error();
    reply = Reply{error.message,
                  error.code == ErrorCode::conflict || error.code == ErrorCode::not_leader};
  }
  return Bytes(kPartPrefix) + protobuf::encode_record(*reply);
}

Result<BackupParts::Reply> BackupParts::carry_out(const Request& request) {
  if (request.kind == Request::Kind::open) return open(request);
  const auto found = parts_.find(request.backup);
  if (found == parts_.end())
    return Error{ErrorCode::unavailable, "it restarted, or waited too long"};
  Part& part = *found->second;
  const bool is_read = request.kind == Request::Kind::read;
  const bool is_next =
      request.groups == std::vector{part.unread.front()} && request.chunk == part.next_chunk;
  if (part.is_being_read || (is_read && !is_next)) {
    return Error{ErrorCode::unavailable, "the request is out of order"};
  }
  part.is_being_read = true;
  Result<Reply> reply = is_read ? read(part, request) : Result<Reply>(Reply());
  part.is_being_read = false;
  part.used_at = env_.clock.now();
  if (!reply || request.kind == Request::Kind::close || part.unread.empty()) parts_.erase(found);
  return reply;
}

Result<BackupParts::Reply> BackupParts::open(const Request& request) {
  const std::vector<GroupId> known = raft_.groups();
  if (request.groups.empty() ||
      !std::includes(known.begin(), known.end(), request.groups.begin(), request.groups.end())) {
    return Error{ErrorCode::invalid_argument, "it does not know these groups"};
  }
  const Deadline deadline = Deadline::in(env_.clock, kPartCallTime);
  for (const GroupId group : request.groups) TRY(raft_.linearizable_read(group, deadline));
  if (!request.absent.empty()) TRY(await_transactions(request, deadline));
  TRY(auto moment, open_moment_to_cut(raft_, state_, request.groups, request.at));
  parts_.emplace(request.backup,
                 std::make_unique<Part>(Part{std::move(moment), request.groups, env_.clock.now()}));
  timers_.spawn("backup part", [this, backup = request.backup] { expire(backup); });
  return Reply();
}

// A complete backup waits by reading each shard. That would never get past the lock of a
// transaction whose primary is down.
Result<void> BackupParts::await_transactions(const Request& request, Deadline deadline) {
  constexpr Duration kLockPause = std::chrono::milliseconds(10);
  const auto is_open = [&request](const kv::Lock& lock) {
    return lock.prepared_at <= request.at && std::ranges::count(request.absent, lock.primary) == 0;
  };
  for (const GroupId group : request.groups) {
    while (std::ranges::any_of(state_.memory(group).locks.locks(), is_open)) {
      if (env_.clock.now() >= deadline.at) {
        return Error{ErrorCode::conflict, "a transaction has not ended"};
      }
      env_.scheduler.sleep_for(kLockPause);
    }
  }
  return {};
}

Result<BackupParts::Reply> BackupParts::read(Part& part, const Request& request) {
  if (request.chunk == 0) {
    TRY(part.snapshot, part.moment->open(part.unread.front()));
  }
  TRY(raft::SnapshotChunk chunk, part.snapshot->read(part.next_chunk++));
  Reply reply{.index = part.snapshot->label().index,
              .term = part.snapshot->label().term,
              .is_last = chunk.is_last,
              .data = std::move(chunk.data)};
  if (reply.is_last) {
    part.snapshot.reset();
    part.next_chunk = 0;
    part.unread.erase(part.unread.begin());
  }
  return reply;
}

void BackupParts::expire(const Bytes& backup) {
  while (parts_.contains(backup)) {
    const Part& part = *parts_.at(backup);
    if (!part.is_being_read && env_.clock.now() - part.used_at >= kLeaseTime) {
      parts_.erase(backup);
    }
    env_.scheduler.sleep_for(kRenewInterval);
  }
}

}  // namespace keelson::admin
