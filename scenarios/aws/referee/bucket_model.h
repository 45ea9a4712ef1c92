// Models S3's answers about a bucket with four keys.
#pragma once

#include <memory>

#include "scenarios/aws/referee/client.h"

namespace keelson::scenarios::referee {

// Creates the bucket. `client` outlives the result. Suspends.
std::unique_ptr<Model> make_bucket_model(Client& client);

}  // namespace keelson::scenarios::referee
