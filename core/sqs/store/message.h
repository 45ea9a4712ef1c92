// A message in the store. Message is what was sent, MessageState is what has become of it since,
// and Receipt names one receive of it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/kv/hlc.h"
#include "core/sqs/store/queue.h"
#include "core/sqs/wire/message_attributes.h"

namespace keelson::api::sqs {

struct Message {
  Bytes id;  // 16 octets.
  std::string sender = {};
  Bytes body = {};
  MessageAttributes attributes = {};
  MessageAttributes system_attributes = {};
  std::string group = {};
  std::string deduplication_id = {};
  std::string source = {};   // The queue it was a dead letter of.
  std::int64_t sent_ms = 0;  // 0: when the row was written.
  std::uint32_t which_of_batch = 0;

  bool operator==(const Message&) const = default;

  Bytes encode() const;
  // Errors: corrupt.
  static Result<Message> decode(BytesView record);

  // Of what counts for limits: the body, and names, types and values of attributes.
  std::size_t size() const;
};

// A row's version says when it was written, and he who writes it does not know that: so 0 stands
// for it where a row is written, and never where it was read.
struct MessageState {
  std::uint32_t receives = 0;
  std::int64_t sent_ms = 0;
  std::int64_t first_received_ms = 0;  // Once there was a receive.
  std::int64_t hidden_ms = 0;          // For so long from when the row was written.
  std::uint64_t receipt = 0;           // The version of the last receive, if there was one.
  std::uint32_t octets = 0;            // Of the Message's record.

  bool operator==(const MessageState&) const = default;

  Bytes encode() const;
  // Errors: corrupt.
  static Result<MessageState> decode(BytesView record, std::uint64_t version);

  // Returns the state after a receive. `own_date_ms` is 0 if the row's version gives the date.
  MessageState received(std::int64_t visibility_ms, std::int64_t own_date_ms) const;
  // What takes the last receive back, and makes its receipt void.
  MessageState put_back() const;
};

// "8d6a2e2e-5f0c-5d3a-9a3f-0c6b4b1f7e21". REQUIRES: 16 octets.
std::string to_uuid(BytesView id);

// 20 digits that grow within a message group. `version` is that of the message's row.
std::string sequence_number(const Message& message, std::uint64_t version);

// Returns the digest that clients verify, in hex.
std::string md5_of_body(BytesView body);

// Receipt: what a receipt handle says. It names the row that a receive has written, so that the
// message can be deleted without looking for it.
struct Receipt {
  Bytes queue;            // The first 8 octets of the queue's id,
  Bytes content;          // and its content then.
  std::uint64_t version;  // Of the receive.
  kv::Timestamp due;      // Of the row that the receive put among the due rows.
  Bytes place;            // Of the message.

  bool operator==(const Receipt&) const = default;

  // True if the message had been received before. Then it has a row 'l' (queue_keys.h). The last
  // bit of `due` is for that: it is a 65536th of a millisecond.
  bool is_of_later_receive() const { return (due.value & 1) != 0; }
  static kv::Timestamp due_of_receive(kv::Timestamp due, bool is_later) {
    return kv::Timestamp((due.value & ~std::uint64_t{1}) | (is_later ? 1 : 0));
  }

  bool is_of(const Queue& of) const { return of.id.starts_with(queue); }

  std::string to_handle() const;
  // Nothing if it is no handle that a node has made.
  static std::optional<Receipt> parse(std::string_view handle);
};

}  // namespace keelson::api::sqs
