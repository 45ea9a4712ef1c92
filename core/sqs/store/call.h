// What every action is given, and what it gives.
#pragma once

#include <boost/json/fwd.hpp>
#include <functional>
#include <string>
#include <string_view>

#include "core/aws/encryption.h"
#include "core/runtime/clock.h"
#include "core/runtime/scheduler.h"
#include "core/sqs/store/queue_store.h"
#include "core/sqs/wire/members.h"
#include "core/sqs/wire/refusal.h"

namespace keelson::access {
struct Requester;
}

namespace keelson::api::sqs {

class CatalogueWatch;
class QueueMetrics;
class Receivers;

struct Options {
  std::string region = "us-east-1";  // That ARNs name.
  // Requests work in the region that they are signed for, and in `region` if they are unsigned.
  bool follows_client_region = false;
  // "https://sqs.example.com": of the URLs of queues, where it is not what the client asked.
  std::string public_url = {};
  // How long an action may take, beside what a receive waits for messages.
  Duration action_time = std::chrono::seconds(10);
  // How often the leader looks whether it is one, and for what has expired
  // (core/sqs/jobs/janitor.h).
  Duration upkeep_interval = std::chrono::seconds(10);
  Duration sweep_interval = std::chrono::minutes(1);
  // This node's place among the nodes: receivers of different nodes prefer different messages.
  std::uint32_t node = 0;
  std::uint32_t nodes = 1;
  // The adapter sets this if it has credentials (core/aws/account.h).
  bool refuses_other_accounts = false;
  EncryptionSupport encryption = EncryptionSupport::none;
};

// What actions share.
struct Context {
  const Clock& clock;
  Scheduler& scheduler;
  QueueStore& store;
  Receivers& receivers;
  CatalogueWatch& catalogue;
  QueueMetrics& metrics;
  const Options& options;
};

// A context whose ARNs name another region. An empty `region` keeps that of `home`.
class RegionalContext {
 public:
  RegionalContext(const Context& home, std::string region)
      : options_(home.options), context_{home.clock,     home.scheduler, home.store, home.receivers,
                                         home.catalogue, home.metrics,   options_} {
    if (!region.empty()) options_.region = std::move(region);
  }
  RegionalContext(const RegionalContext&) = delete;
  RegionalContext& operator=(const RegionalContext&) = delete;

  const Context& get() const { return context_; }

 private:
  Options options_;
  const Context context_;
};

// The context of one request, whose store knows whether the request has written.
class RequestContext {
 public:
  explicit RequestContext(const Context& node)
      : store_(node.store, ForOneRequest()), context_{node.clock,     node.scheduler, store_,
                                                      node.receivers, node.catalogue, node.metrics,
                                                      node.options} {}

  const Context& get() const { return context_; }

 private:
  QueueStore store_;
  const Context context_;
};

struct Call {
  const Members& request;
  Deadline deadline;
  std::string host = {};        // Whom the client believes to speak to.
  std::string sender = {};      // Its access key.
  std::string path_queue = {};  // The queue whose path was asked, if one was.
  // What an SDK repeats when it sends the same request again: 16 octets, or none.
  Bytes token = {};
  std::string trace = {};  // The header X-Amzn-Trace-Id.
  // Null for the console, whose operators have roles of their own.
  const access::Requester* requester = nullptr;
  std::string right = {};     // The right that the action needs, for example "sqs:SendMessage".
  std::uint32_t attempt = 0;  // See SdkCall.
};

// In the members of the JSON protocol. Those that are empty are left out by whoever writes it.
using Answer = Outcome<boost::json::object>;

// The name in the request's QueueUrl. Errors: MissingParameter, QueueDoesNotExist.
Outcome<std::string> queue_name_of(const Call& call);

std::string arn_of(const Context& context, std::string_view queue);

}  // namespace keelson::api::sqs
