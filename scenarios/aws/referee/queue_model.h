// Models the answers of SQS and SNS about a queue, and a topic that feeds it.
#pragma once

#include <memory>

#include "scenarios/aws/referee/client.h"

namespace keelson::scenarios::referee {

// Creates the queue. `client` outlives the result. Suspends.
std::unique_ptr<Model> make_queue_model(Client& client);

}  // namespace keelson::scenarios::referee
