// The four operations of DynamoDB Streams. stream_shard.h explains how records get their order.
//
//   iterator = stream ARN "|" shard id "|" [sequence number] "|" time
//
// An iterator reads after its number, or from the oldest record if it has none. Nodes keep no state
// for readers, so an iterator works on every node and survives restarts.
#pragma once

#include "core/dynamodb/store/call.h"
#include "core/dynamodb/store/stream_catalogue.h"

namespace keelson::api::dynamodb {

Answer list_streams(const Context& context, const Call& call);
Answer describe_stream(const Context& context, const Call& call);
Answer get_shard_iterator(const Context& context, const Call& call);
Answer get_records(const Context& context, const Call& call);

// These return the stream that the member StreamArn, or ShardIterator, names. Errors:
// ValidationException.
Outcome<StreamName> stream_of_arn(const Members& request);
Outcome<StreamName> stream_of_iterator(const Members& request);

}  // namespace keelson::api::dynamodb
