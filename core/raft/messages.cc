// The codec and the one-line forms of Raft's messages. decode() is where a peer's bytes stop being
// an input: what it lets through, the algorithm may CHECK.
// Tested by tests/core/raft/messages_test.cc.
#include "core/raft/messages.h"

#include <fmt/format.h>

#include <limits>
#include <span>

#include "core/base/check.h"
#include "core/base/protobuf_record.h"

namespace keelson::raft {
using protobuf::field;
using protobuf::Of;

// --- the fields of the messages, by the numbers of core/raft/raft.proto ---

// The index of an entry follows from its place.
template <typename AnyEntry>
constexpr auto entry_form() {
  return std::tuple(field(1, &AnyEntry::term), field(2, &AnyEntry::kind),
                    field(3, &AnyEntry::data));
}
constexpr auto wire_form(Of<Entry>) { return entry_form<Entry>(); }
constexpr auto wire_form(Of<EntryView>) { return entry_form<EntryView>(); }
// A member of a configuration.
template <typename Id>
constexpr auto wire_form(Of<std::pair<Id, Member>>) {
  using Numbered = std::pair<Id, Member>;
  return std::tuple(field(1, &Numbered::first), field(2, &Numbered::second, &Member::incarnation),
                    field(3, &Numbered::second, &Member::is_voter),
                    field(4, &Numbered::second, &Member::address),
                    field(5, &Numbered::second, &Member::regains_vote));
}
constexpr auto wire_form(Of<Configuration>) {
  return std::tuple(field(1, &Configuration::members), field(2, &Configuration::outgoing),
                    field(3, &Configuration::index));
}
constexpr auto wire_form(Of<SnapshotId>) {
  return std::tuple(field(1, &SnapshotId::number), field(2, &SnapshotId::index),
                    field(3, &SnapshotId::term));
}
constexpr auto wire_form(Of<RequestVote>) {
  return std::tuple(field(1, &RequestVote::term), field(2, &RequestVote::last_log_index),
                    field(3, &RequestVote::last_log_term), field(4, &RequestVote::pre_vote),
                    field(5, &RequestVote::leadership_transfer));
}
constexpr auto wire_form(Of<RequestVoteReply>) {
  using Reply = RequestVoteReply;
  return std::tuple(field(1, &Reply::term), field(2, &Reply::vote_granted),
                    field(3, &Reply::pre_vote), field(4, &Reply::removed_by),
                    field(5, &Reply::voted_in));
}
template <typename Append>
constexpr auto append_form() {
  return std::tuple(field(1, &Append::term), field(2, &Append::prev_log_index),
                    field(3, &Append::prev_log_term), field(4, &Append::entries),
                    field(5, &Append::leader_commit), field(6, &Append::round));
}
constexpr auto wire_form(Of<AppendEntries>) { return append_form<AppendEntries>(); }
constexpr auto wire_form(Of<AppendEntriesReply>) {
  using Reply = AppendEntriesReply;
  return std::tuple(field(1, &Reply::term), field(2, &Reply::success),
                    field(3, &Reply::match_index), field(4, &Reply::match_term),
                    field(5, &Reply::round), field(6, &Reply::needs_snapshot),
                    field(7, &Reply::unknown_kind), field(8, &Reply::is_reluctant),
                    field(9, &Reply::log_start));
}
constexpr auto wire_form(Of<InstallSnapshot>) {
  using Install = InstallSnapshot;
  return std::tuple(field(1, &Install::term), field(2, &Install::id),
                    field(3, &Install::configuration),
                    field(4, &Install::chunk, &SnapshotChunk::number),
                    field(5, &Install::chunk, &SnapshotChunk::is_last),
                    field(6, &Install::chunk, &SnapshotChunk::data), field(7, &Install::round),
                    field(8, &Install::checked_bytes));
}
constexpr auto wire_form(Of<InstallSnapshotReply>) {
  using Reply = InstallSnapshotReply;
  return std::tuple(field(1, &Reply::term), field(2, &Reply::id), field(3, &Reply::next_chunk),
                    field(4, &Reply::installed), field(5, &Reply::round),
                    field(6, &Reply::room_bytes));
}
constexpr auto wire_form(Of<TimeoutNow>) { return std::tuple(field(1, &TimeoutNow::term)); }
constexpr auto wire_form(Of<Message>) {
  return std::tuple(protobuf::one_of<Message>(1, std::identity()));
}

// This is written as an AppendEntries.
struct AppendOfViews {
  Term term;
  LogIndex prev_log_index;
  Term prev_log_term;
  std::span<const EntryView> entries;
  LogIndex leader_commit;
  Round round;
};
constexpr auto wire_form(Of<AppendOfViews>) { return append_form<AppendOfViews>(); }

namespace {

Error corrupt(const char* what) {
  return Error{ErrorCode::corrupt, std::string("raft message: ") + what};
}

// --- what a schema cannot state: the grammar of what a peer may send ---

// Index 0 is the place before the first entry: it, and nothing else, has term 0.
bool is_position(LogIndex index, Term term) { return (index.value == 0) == (term.value == 0); }

Result<void> check(const Configuration& configuration) {
  // A majority of nobody is none; and the word of one data directory does not count for another.
  if (configuration.is_joint() && configuration.voters_count() == 0) return corrupt("no voters");
  if (configuration.find(NodeId(0)) != nullptr) return corrupt("configuration's members");
  for (const auto& [id, voter] : configuration.outgoing) {
    const auto member = configuration.members.find(id);
    const bool stays = member != configuration.members.end();
    if (!voter.is_voter || (stays && member->second.incarnation != voter.incarnation)) {
      return corrupt("configuration's outgoing voters");
    }
  }
  return {};
}

Result<void> check(const SnapshotId& id, Term term) {
  // Nobody has a snapshot of nothing.
  if (id.index.value == 0 || id.term.value == 0 || id.term > term) return corrupt("snapshot id");
  return {};
}

// Errors: unsupported, corrupt.
Result<void> check(const Entry& entry) {
  switch (entry.kind) {
    case EntryKind::command: return {};
    case EntryKind::no_op:
      if (!entry.data.empty()) return corrupt("no_op with data");
      return {};
    case EntryKind::configuration:
    case EntryKind::joint_configuration: {
      TRY(const Configuration configuration, decode_configuration(entry.data));
      const bool is_joint = entry.kind == EntryKind::joint_configuration;
      const bool knows_its_index = configuration.index.value != 0;  // Since version 3.
      if (configuration.is_joint() != is_joint) return corrupt("configuration's kind");
      if (knows_its_index && configuration.index != entry.index) {
        return corrupt("configuration's index");
      }
      return {};
    }
  }
  return Error{ErrorCode::unsupported, "raft message: an entry of an unknown kind"};
}

// One overload for each alternative of Message that has more to it than its fields.
struct Checker {
  Result<void> operator()(const auto&) const { return {}; }

  Result<void> operator()(const RequestVote& message) const {
    if (!is_position(message.last_log_index, message.last_log_term)) return corrupt("last log");
    // A candidate stands in a term that is new to it.
    if (message.last_log_term >= message.term) return corrupt("candidate's term");
    return {};
  }
  // Also gives the entries their indexes, and drops those from the first of an unknown kind on.
  Result<void> operator()(AppendEntries& message) const {
    if (message.term.value == 0 || message.prev_log_term > message.term) return corrupt("term");
    if (!is_position(message.prev_log_index, message.prev_log_term)) {
      return corrupt("previous entry");
    }
    const std::uint64_t count = message.entries.size();
    if (message.prev_log_index.value >= std::numeric_limits<std::uint64_t>::max() - count) {
      return corrupt("index");
    }
    LogIndex index = message.prev_log_index;
    Term term = message.prev_log_term;
    for (std::size_t i = 0; i < count; ++i) {
      Entry& entry = message.entries[i];
      const bool term_may_be =
          entry.term.value > 0 && entry.term >= term && entry.term <= message.term;
      if (!term_may_be) return corrupt("entry's term");
      term = entry.term;
      index = index.next();
      entry.index = index;
      const auto checked = check(entry);
      if (!checked && checked.error().code == ErrorCode::unsupported) {
        message.cut_at_unknown_kind = true;
        message.entries.resize(i);
        return {};
      }
      TRY(checked);
    }
    return {};
  }
  Result<void> operator()(const InstallSnapshot& message) const {
    TRY(check(message.id, message.term));
    return check(message.configuration);
  }
  Result<void> operator()(const InstallSnapshotReply& message) const {
    return check(message.id, message.term);
  }
};

template <typename Append>
void check_entries(const Append& message) {
  LogIndex index = message.prev_log_index;
  Term term = message.prev_log_term;
  for (const auto& entry : message.entries) {
    CHECK(entry.index == index.next());
    CHECK(entry.term >= term && entry.term <= message.term);
    index = entry.index;
    term = entry.term;
  }
}

std::string position(LogIndex index, Term term) {
  return fmt::format("{}/{}", index.value, term.value);
}

struct Describer {
  std::string operator()(const RequestVote& message) const {
    return fmt::format("{} t{} last {}{}", message.pre_vote ? "PreVote" : "RequestVote",
                       message.term.value,
                       position(message.last_log_index, message.last_log_term),
                       message.leadership_transfer ? " transfer" : "");
  }
  std::string operator()(const RequestVoteReply& message) const {
    return fmt::format("{} t{} {}{}", message.pre_vote ? "PreVoteReply" : "RequestVoteReply",
                       message.term.value, message.vote_granted ? "granted" : "refused",
                       message.removed_by.value > 0 ? ", not a member" : "");
  }
  std::string operator()(const AppendEntries& message) const {
    return fmt::format("AppendEntries t{} prev {} +{} commit {} round {}", message.term.value,
                       position(message.prev_log_index, message.prev_log_term),
                       message.entries.size(), message.leader_commit.value, message.round.value);
  }
  std::string operator()(const AppendEntriesReply& message) const {
    if (message.success) {
      return fmt::format("AppendEntriesReply t{} match {} round {}{}", message.term.value,
                         message.match_index.value, message.round.value,
                         message.unknown_kind ? ", cannot read what follows" : "");
    }
    return fmt::format("AppendEntriesReply t{} refused, try {} round {}", message.term.value,
                       position(message.match_index, message.match_term), message.round.value);
  }
  std::string operator()(const InstallSnapshot& message) const {
    return fmt::format("InstallSnapshot t{} {} chunk {}{} of {} bytes round {}", message.term.value,
                       position(message.id.index, message.id.term), message.chunk.number,
                       message.chunk.is_last ? " (last)" : "", message.chunk.data.size(),
                       message.round.value);
  }
  std::string operator()(const InstallSnapshotReply& message) const {
    return fmt::format("InstallSnapshotReply t{} {} {} {} round {}", message.term.value,
                       position(message.id.index, message.id.term),
                       message.installed ? "installed, next" : "next", message.next_chunk,
                       message.round.value);
  }
  std::string operator()(const TimeoutNow& message) const {
    return fmt::format("TimeoutNow t{}", message.term.value);
  }
};

}  // namespace

Term term_of(const Message& message) {
  return std::visit([](const auto& body) { return body.term; }, message);
}

bool is_reply(const Message& message) {
  return std::holds_alternative<RequestVoteReply>(message) ||
         std::holds_alternative<AppendEntriesReply>(message) ||
         std::holds_alternative<InstallSnapshotReply>(message);
}

std::string describe(const Message& message) { return std::visit(Describer{}, message); }

void encode(const Message& message, Bytes& out) {
  if (const auto* const append = std::get_if<AppendEntries>(&message)) check_entries(*append);
  protobuf::append_record(out, message);
}

void encode(const AppendEntries& message, const EntryViews& entries, Bytes& out) {
  constexpr int kField = 3;
  static_assert(std::is_same_v<std::variant_alternative_t<kField - 1, Message>, AppendEntries>);
  const AppendOfViews append{message.term, message.prev_log_index, message.prev_log_term,
                             entries,      message.leader_commit,  message.round};
  check_entries(append);
  const std::size_t size = protobuf::size_of_fields(append);
  protobuf::FieldWriter(out).begin_message(kField, size);
  protobuf::append_record(out, append, size);
}

Result<void> decode(BytesView bytes, Message& message) {
  if (auto read = protobuf::decode_record(bytes, "raft message", message); !read) {
    const auto kind = protobuf::take_field(bytes);
    constexpr int kKinds = std::variant_size_v<Message>;
    if (!kind || !bytes.empty() || kind->number <= kKinds) return read;
    return Error{ErrorCode::unsupported, "raft message: of an unknown kind"};
  }
  return std::visit(Checker(), message);
}

Result<Message> decode(BytesView bytes) {
  Message message;
  TRY(decode(bytes, message));
  return message;
}

Bytes encode(const Configuration& configuration) { return protobuf::encode_record(configuration); }

Result<Configuration> decode_configuration(BytesView bytes) {
  TRY(auto configuration, protobuf::decode_record<Configuration>(bytes, "configuration"));
  TRY(check(configuration));
  return configuration;
}

}  // namespace keelson::raft
