// Models DynamoDB's answers about a table with four keys and a global index.
#pragma once

#include <memory>

#include "scenarios/aws/referee/client.h"

namespace keelson::scenarios::referee {

// Creates the table. `client` outlives the result. Suspends.
std::unique_ptr<Model> make_table_model(Client& client);

}  // namespace keelson::scenarios::referee
