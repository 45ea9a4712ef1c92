// Tested by the scenario aws_referee.
#include "core/aws_faults/region.h"

#include "core/aws_faults/dynamodb_faults.h"
#include "core/aws_faults/s3_faults.h"

namespace keelson::aws_faults {

Region::Region(Env& env, const std::vector<Address>& nodes, const Sites& sites,
               const Delays& delays)
    : scheduler_(env.scheduler),
      sites_(sites),
      delays_(delays),
      node_(env.clock, env.network, nodes),
      items_(env.clock, node_),
      queues_(env.clock, env.scheduler, node_, delays.longest),
      counts_(env.clock, node_),
      transitions_(delays, items_) {}

api::HttpResponse Region::perform(Exchange& exchange) {
  remember_state_before(exchange.call);
  api::HttpResponse reply = perform_in_service(exchange);
  forget_resource_of(exchange.call);
  if (exchange.call.is_write && reply.status == 200) transitions_.begin(exchange, reply);
  return reply;
}

api::HttpResponse Region::perform_plainly(const Call& call) {
  transitions_.end_for(call);
  remember_state_before(call);
  const bool is_receive = call.service == Service::sqs && call.is("ReceiveMessage");
  api::HttpResponse reply = is_receive ? queues_.receive_plainly(call) : node_.send(call.http);
  forget_resource_of(call);
  return reply;
}

api::HttpResponse Region::perform_in_service(Exchange& exchange) {
  const Call& call = exchange.call;
  if (call.service == Service::s3) return perform_s3(exchange, node_, scheduler_, delays_);
  if (call.service == Service::dynamodb) return perform_dynamodb(exchange, node_, items_);
  if (call.service == Service::sqs && call.is("GetQueueAttributes"))
    return counts_.get_attributes(exchange);
  return queues_.perform(exchange);
}

void Region::remember_state_before(const Call& call) {
  // The fiber is killed if the client gives up, and the node may still carry out the call.
  forget_resource_of(call);
  if (!call.is_write || !sites_.is_enabled(Fault::old_read) || sites_.is_calm()) return;
  if (call.service == Service::dynamodb && !call.only_selects) items_.remember_items_of(call);
  if (call.service == Service::sqs && !call.operation.ends_with("Queue")) counts_.remember(call);
}

void Region::forget_resource_of(const Call& call) {
  if (call.is_write && call.operation.ends_with("Table")) items_.forget_table(call.resource);
  if (!call.is("DeleteQueue") && !call.is("PurgeQueue")) return;
  queues_.forget(call.resource);
  counts_.forget(call.resource);
}

}  // namespace keelson::aws_faults
