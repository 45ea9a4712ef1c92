// The SQS protocols over the store. START HERE for SQS: a request is authenticated, brought into
// the one form that both protocols have (protocols.h), and the action it names is carried out:
// queues.h, sends.h, receives.h, receipts.h, … What is kept, and where, and why receives are fast,
// is queue_keys.h. Probes come before it (ProbedHandler).
//
// After ServiceUnavailable nothing was done; after InternalFailure nobody knows, and an SDK that
// sends the same request again does no harm.
#pragma once

#include <boost/json/fwd.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "core/access/gate.h"
#include "core/aws/credentials.h"
#include "core/aws/request_id.h"
#include "core/aws/sigv4.h"
#include "core/http/http.h"
#include "core/sqs/operations/topic_service.h"
#include "core/sqs/receiving/receivers.h"
#include "core/sqs/store/call.h"
#include "core/sqs/store/catalogue_watch.h"
#include "core/sqs/store/queue_metrics.h"

namespace keelson::api {

class SqsAdapter : public HttpHandler {
 public:
  // Without `credentials` every caller is root. The references outlive this object.
  SqsAdapter(const Clock& clock, Scheduler& scheduler, RandomSource& random, kv::Store& store,
             const Credentials* credentials, Metrics& metrics, sqs::Options options);
  ~SqsAdapter() override;

  HttpResponse handle(const HttpRequest& request, Deadline deadline) override;
  std::size_t body_limit(const HttpRequest& head) const override;
  HttpResponse refusal(const HttpRequest& head, int status,
                       std::string_view message) const override;

  // Serves SNS, too. `topics` must be valid while requests are handled.
  void serve_topics(const sqs::TopicService& topics) { topics_ = &topics; }

  // Answers whoever waits for messages, as the node is about to end.
  void end_waits() { receivers_.end_waits(); }

  // For what works besides requests. It refers to parts of this object.
  const sqs::Context& context() const { return context_; }

 private:
  struct Asked;

  HttpResponse respond(const HttpRequest& request, Deadline deadline);
  sqs::Outcome<Asked> parse(const HttpRequest& request) const;
  sqs::Answer dispatch(const HttpRequest& request, const Asked& asked, Deadline deadline);
  sqs::Outcome<access::Requester> authenticate(const HttpRequest& request, const Asked& asked,
                                               Deadline deadline);
  HttpResponse answer(const Asked& asked, const boost::json::object& result) const;
  HttpResponse refuse(bool is_json, const sqs::Refusal& refusal) const;

  const sqs::Options options_;
  kv::Store& kv_store_;
  sqs::QueueStore store_;
  sqs::CatalogueWatch catalogue_;
  sqs::QueueMetrics metrics_;
  const sqs::Context context_;
  sqs::Receivers receivers_;
  access::Gate gate_;
  access::Gate topics_gate_;
  const sqs::TopicService* topics_ = nullptr;
  mutable RequestIds ids_;
};

}  // namespace keelson::api
