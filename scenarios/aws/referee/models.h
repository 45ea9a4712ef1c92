// The referee's models, one for each service.
#pragma once

#include <memory>

#include "scenarios/aws/referee/client.h"

namespace keelson::scenarios::referee {

// Models S3's answers about a bucket with four keys.
// Creates the bucket. `client` outlives the result. Suspends.
std::unique_ptr<Model> make_bucket_model(Client& client);

// Models the answers of SQS and SNS about a queue, and a topic that feeds it.
// Creates the queue. `client` outlives the result. Suspends.
std::unique_ptr<Model> make_queue_model(Client& client);

// Models DynamoDB's answers about a table with four keys and a global index.
// Creates the table. `client` outlives the result. Suspends.
std::unique_ptr<Model> make_table_model(Client& client);

}  // namespace keelson::scenarios::referee
