// The operations that a client draws from. Each file lists its own, at its end.
#pragma once

#include "scenarios/node/requests/client.h"

namespace keelson::scenarios::requests {

Operations caller_operations();
Operations bucket_operations();
Operations object_operations();
Operations upload_operations();
Operations listing_operations();
Operations rule_operations();
Operations table_operations();
Operations write_operations();
Operations read_operations();
Operations stream_operations();
Operations queue_operations();
Operations message_operations();
Operations topic_operations();

// These do what the background jobs must have done by the account's time.
void expire_objects(Account& account, bool is_new_day);
void expire_items(Account& account);
void expire_messages(Account& account);

}  // namespace keelson::scenarios::requests
