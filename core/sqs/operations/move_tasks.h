// Message move tasks: dead letters go back to where they came from, or to another queue.
//
// A task is a record in the catalogue. The node that leads the default group carries it out
// (redrives.h); when another one leads, that one goes on.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/sqs/store/call.h"

namespace keelson::api::sqs {

Answer cancel_message_move_task(const Context& context, const Call& call);
Answer list_message_move_tasks(const Context& context, const Call& call);
Answer start_message_move_task(const Context& context, const Call& call);

struct MoveTask {
  enum class Status { running, cancelling, cancelled, completed, failed };

  Bytes id =
      {};  // When it was started, big-endian, and 8 octets of its own: newer ones are greater.
  std::string source = {};
  std::string destination = {};  // Empty: each message's own source.
  std::int64_t rate = 0;         // Messages a second; 0: as fast as may be.
  Status status = Status::running;
  std::int64_t started_ms = 0;
  std::uint64_t to_move = 0;
  std::uint64_t moved = 0;
  std::string failure = {};
  std::uint64_t version = 0;  // Of its record.

  bool is_over() const { return status != Status::running && status != Status::cancelling; }

  Bytes encode() const;
  // Errors: corrupt.
  static Result<MoveTask> decode(BytesView key, const kv::VersionedValue& record);
};

// Moves the next messages of a task, and notes how far it has come. Errors: those of the store.
Outcome<void> advance_task(const Context& context, MoveTask& task, Deadline deadline);

}  // namespace keelson::api::sqs
