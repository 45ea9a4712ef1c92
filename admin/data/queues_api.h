// QueuesApi: queues and their messages, below /admin/api/v1/sqs/queues. The actions of SQS do the
// work, in this process and without a signature; looking at messages takes none
// (core/sqs/operations/peek.h).
//
//   GET    ""                {queues:[{name, created_at, dead_letter_queue?}], next_token?}
//   POST   ""                {queue_name, attributes?} -> 201; 409 already_exists
//   GET    /{q}              {name, arn, created_at, visible, in_flight, delayed, oldest_sent_at?,
//                            attributes, dead_letter_queue?, dead_letter_sources:[NAME], redrive?}
//   DELETE /{q}              204
//   PUT    /{q}/attributes   {attributes} -> 204; {"DelaySeconds":"5"}, as SQS has them
//   GET    /{q}/messages     {messages:[message], next_token?}; ?limit (20, at most 100)
//   POST   /{q}/messages     {body, delay_seconds?, group?, deduplication_id?, attributes?}
//                            -> 201 {id}
//   DELETE /{q}/messages     purges the queue -> 204; 429 with Retry-After within a minute
//   POST   /{q}/receipts     {} -> 201 {id, body, receipt, visible_at, attributes?}: receives one
//                            message for two minutes, as SQS returns it; 204 if none waits
//   DELETE /{q}/receipts/{r} deletes that message -> 204; PUT makes it visible again
//   POST   /{q}/redrive      {destination?, messages_per_second?} -> 201 redrive: its dead letters
//                            go to that queue, or each to where it came from; 409 conflict: they do
//   DELETE /{q}/redrive      204; 404 when nothing is moved
//
//   message = {id, body, size, state, visible_at, sent_at, receives, group?, source?, attributes?}
//             `body` has the first 16 KiB of `size` octets; state is "visible", "in_flight" or
//             "delayed"; `source` is the queue whose dead letter it is
//   redrive = {status, moved, to_move, started_at, destination?, failure?}: the latest; status is
//             "running", "cancelling", "cancelled", "completed" or "failed"
//
// Counters are counted when they are asked for: a second for about a million messages.
#pragma once

#include <boost/json/fwd.hpp>
#include <string_view>

#include "admin/requests/answers.h"
#include "core/kv/store.h"
#include "core/sqs/store/call.h"

namespace keelson::admin {

struct NamedPath;

class QueuesApi {
 public:
  // The references outlive this object. `queues` is what the SQS listener works with; null: there
  // is none, and nothing is found.
  QueuesApi(kv::Store& store, const api::sqs::Context* queues) : store_(store), queues_(queues) {}

  // `rest` is the path behind "/admin/api/v1/sqs/queues": empty, or with its slash.
  api::HttpResponse handle(const api::HttpRequest& request, const Caller& caller,
                           std::string_view rest, Deadline deadline);

 private:
  using Action = api::sqs::Answer (*)(const api::sqs::Context& context, const api::sqs::Call& call);

  api::HttpResponse route(const api::HttpRequest& request, const NamedPath& path,
                          Deadline deadline);
  api::HttpResponse queues(const api::HttpRequest& request, Deadline deadline);
  api::HttpResponse create(const api::HttpRequest& request, Deadline deadline);
  api::HttpResponse queue(const api::HttpRequest& request, const std::string& name,
                          Deadline deadline);
  api::HttpResponse describe(const std::string& name, Deadline deadline);
  api::HttpResponse set_attributes(const api::HttpRequest& request, const std::string& name,
                                   Deadline deadline);
  api::HttpResponse messages(const api::HttpRequest& request, const std::string& name,
                             Deadline deadline);
  api::HttpResponse peek(const api::HttpRequest& request, const std::string& name,
                         Deadline deadline);
  api::HttpResponse send(const api::HttpRequest& request, const std::string& name,
                         Deadline deadline);
  api::HttpResponse receive(const api::HttpRequest& request, const std::string& name,
                            Deadline deadline);
  api::HttpResponse use_receipt(const api::HttpRequest& request, const std::string& name,
                                std::string_view receipt, Deadline deadline);
  api::HttpResponse purge(const std::string& name, Deadline deadline);
  api::HttpResponse redrive(const api::HttpRequest& request, const std::string& name,
                            Deadline deadline);
  // As ListMessageMoveTasks has the latest task that moves its dead letters; empty: there was none.
  OrRefusal<boost::json::object> latest_task(const std::string& name, Deadline deadline);
  // What SQS answers.
  OrRefusal<boost::json::object> ask(Action action, boost::json::object request, Deadline deadline);
  OrRefusal<api::sqs::Queue> find(const std::string& name, Deadline deadline);

  kv::Store& store_;
  const api::sqs::Context* const queues_;
};

}  // namespace keelson::admin
