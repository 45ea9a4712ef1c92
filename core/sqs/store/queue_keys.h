// Where queues and their messages lie in the store, and why a receive costs the same however many
// there are.
//
//   key     = spread "sqs/queue/" name           Queue, in the spread of "sqs"
//           | spread "sqs/left/" content name    what a deleted or purged queue has left, there too
//           | spread "sqs/task/" id              MoveTask, there too
//           | spread "q/" content kind …         in the spread of the queue's name, in one group
//             … 'm'                              the mark
//             … 'c'                              a copy of the Queue, which counts only if it has
//                                                the mark's version (queue_repair.h)
//             … 'b' place                        Message: what was sent
//             … 'i' due place                    of a standard queue: MessageState
//             … 'v' place                        of a standard queue: where a message is whose
//                                                visibility was changed: the due of its row
//             … 'l' place                        of a standard queue: the same, of one that was
//                                                received more than once: as its latest receive
//                                                has left it
//             … 'i' due group                    of a FIFO queue: when to look at a message group
//             … 'o' group number                 of a FIFO queue: MessageState
//             … 'd' digest                       of a FIFO queue: DeduplicationRecord
//             … 'a' digest                       of a FIFO queue: a receive attempt
//   content = 8 octets, the Queue's              due    = 8 octets, big-endian: a Timestamp
//   place   = 16 octets: when it was sent, and the first 8 of its MessageId: what is sent at one
//             time lies together, and the messages of a batch in its order; 2 of the 8 are those of
//             its tenant if it has a MessageGroupId (tenant_of); of a FIFO queue: group number
//   group   = 16 octets, of the group's digest   number = 9 octets: a Timestamp, and which of a
//                                                         batch
//
// The mark is written with the queue's record, in one batch, whenever the queue changes, and so has
// its version. Whoever sends has the condition that the mark still has the version he knows: no
// message gets lost in a queue that was deleted, purged or changed meanwhile. Nothing else of a
// queue is common to its senders, so they do not wait for each other.
//
// Time is that of versions (Store::now()), which is the same for all nodes. Who writes a row knows
// its version only afterwards, but knows that it is not before now(). So `due`, by which rows are
// found, is a little early, and what decides is the row's version and how long it hides the message
// from then on (MessageState). Who hands a message out has a now() after that end, and his own
// version is later still: in the order of the log no message is handed out while it is hidden. The
// leap that ends a doubt about the date does not count towards that time (visibility.h).
//
// A standard queue. A receive scans the rows from 'i' to 'i' now, which are the visible messages,
// oldest first. It removes the rows of those it takes, and puts them back in where they will be due
// again: what is in flight or delayed lies behind now and is never walked over. What was sent is in
// a row of its own that stays as it was written. A receipt has the place of the row that the
// receive wrote, and its version: a message is deleted without looking. When its visibility was
// changed, 'v' says where it is now; an earlier receipt than the latest finds it by 'l'.
//
// A FIFO queue. Each message group has its messages in order. Which groups are to be looked at says
// 'i', once for each group however many of its messages wait: a send puts the row with due 0, and
// so does a deletion, without a condition; a receive that finds the group's first message hidden
// puts the row to where it will be visible, and one that leaves the group to others files it under
// the time since which that message waits: oldest first. A send has the condition that nothing in
// its group has a later number, so the order of a group is the order of the log, and so are
// SequenceNumbers.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/aws/keys.h"
#include "core/kv/hlc.h"
#include "core/sqs/store/queue.h"

namespace keelson::api::sqs {

Bytes queue_record_key(std::string_view name);
// Of the queues whose names begin so.
kv::KeyRange queue_records(std::string_view name_prefix = {});
std::string name_of_queue_record(BytesView key);

Bytes left_behind_key(const Queue& queue);
kv::KeyRange left_behind_keys();
// All that the queue's content was, as such a key says.
kv::KeyRange content_left_behind(BytesView key);
// Returns the name that the queue had.
std::string name_left_behind(BytesView key);

Bytes move_task_key(BytesView id);
kv::KeyRange move_task_keys();

// The catalogue: all of the above.
kv::KeyRange catalogue();

// The rows of topics (core/sns/topic.h), which the janitor looks after with those of queues.
Bytes topic_catalogue_key(std::string_view rest);
// Rows that count for the five minutes of deduplication after a FIFO topic wrote them.
Bytes recent_publication_key(BytesView rest);

Bytes mark_key(const Queue& queue);
Bytes record_copy_key(const Queue& queue);
Bytes message_key(const Queue& queue, BytesView place);
kv::KeyRange messages(const Queue& queue);
Bytes due_key(const Queue& queue, kv::Timestamp due, BytesView place);
// Up to and with those that are due at `until`.
kv::KeyRange due_rows(const Queue& queue, kv::Timestamp until);
kv::KeyRange due_rows(const Queue& queue);
Bytes changed_visibility_key(const Queue& queue, BytesView place);
Bytes latest_receive_key(const Queue& queue, BytesView place);
// The value of both.
Bytes encode_due(kv::Timestamp due);
Bytes ordered_key(const Queue& queue, BytesView place);
kv::KeyRange ordered_rows(const Queue& queue, BytesView group);
kv::KeyRange ordered_rows(const Queue& queue);
// The rows that have the states of a queue's messages: ordered ones of a FIFO queue, else due ones.
kv::KeyRange state_rows(const Queue& queue);
// The place of the message that such a row is of.
Bytes place_of_state_row(const Queue& queue, BytesView key);
Bytes deduplication_key(const Queue& queue, std::string_view group, std::string_view id);
kv::KeyRange deduplication_rows(const Queue& queue);
Bytes attempt_key(const Queue& queue, std::string_view id);
kv::KeyRange attempt_rows(const Queue& queue);

// The keys of one content, found by their common beginning and without the queue's record.
struct ContentKeys {
  static constexpr std::string_view kService = "q/";

  Bytes prefix;

  static ContentKeys of(const Queue& queue);
  Bytes mark() const { return prefix + 'm'; }
  Bytes record_copy() const { return prefix + 'c'; }
  kv::KeyRange all() const { return beginning_with(prefix); }
};

// 'i', due and place of a due row; the rest of a row of the queue's behind its content.
inline constexpr std::size_t kKindAt = kSpreadOctets + 2 + 8;
struct DuePlace {
  kv::Timestamp due;
  Bytes place;
};
// REQUIRES: the key is one of due_rows().
DuePlace parse_due_key(BytesView key);

// Whether the key is one of the catalogue(), or a topic_catalogue_key().
bool is_of_catalogue(BytesView key);

// The 8 octets of the content that a key belongs to; empty if it is of no queue.
BytesView content_of_key(BytesView key);

// True if the key is a message_key().
bool is_message_key(BytesView key);

// `group` is the MessageGroupId, or "".
Bytes timed_place(kv::Timestamp sent, BytesView message_id, std::string_view group);
// Tells the tenants of a standard queue apart by the places of their messages, as well as 16 bits
// can. Nothing if the message has no group, or was sent by an older release: it is alone then.
std::optional<std::uint16_t> tenant_of(BytesView place);

inline constexpr std::size_t kGroupOctets = 16;
Bytes digest_of_group(std::string_view group);
// When the message was sent. REQUIRES: a place of a FIFO queue.
kv::Timestamp number_of_place(BytesView place);
Bytes numbered_place(BytesView group, kv::Timestamp number, std::size_t which_of_batch);

}  // namespace keelson::api::sqs
