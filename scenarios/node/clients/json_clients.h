// The clients of the two services that speak AWS's JSON protocol.
#pragma once

#include "scenarios/node/clients/aws_json_client.h"
#include "scenarios/node/cluster/cluster.h"

namespace keelson::scenarios {

// A DynamoDB client for fibers of simulated client machines.
class DynamoDbClient : public AwsJsonClient {
 public:
  DynamoDbClient(Env& env, sim::Machine& machine, sim::ChoiceStream& chance, std::size_t nodes)
      : AwsJsonClient(env, machine, chance, nodes,
                      {.port = kDynamodbPort,
                       .target_prefix = "DynamoDB_20120810.",
                       .is_told_attempts = true,
                       .has_checksums = true}) {}
};

// An SQS client for fibers of simulated client machines. Nodes know a send again by its invocation
// id, and a receive by its attempt's id; of any other receive a second copy could not be told from
// a fault.
class SqsClient : public AwsJsonClient {
 public:
  SqsClient(Env& env, sim::Machine& machine, sim::ChoiceStream& chance, std::size_t nodes)
      : AwsJsonClient(env, machine, chance, nodes,
                      {.port = kSqsPort,
                       .target_prefix = "AmazonSQS.",
                       .content_type = "application/x-amz-json-1.0",
                       .is_told_attempts = true}) {}
};

}  // namespace keelson::scenarios
