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
void forget_completions(Account& account);
void expire_messages(Account& account);
// These may first overtake the job, so they suspend.
void expire_items(Client& client);
// It also waits for the jobs. `buckets` is a name, or "*".
void await_lifecycle(Client& client, Text buckets, int rounds);

}  // namespace keelson::scenarios::requests
