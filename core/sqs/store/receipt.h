// Receipt: what a receipt handle says. It names the row that a receive has written, so that the
// message can be deleted without looking for it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/kv/hlc.h"
#include "core/sqs/store/queue.h"

namespace keelson::api::sqs {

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
