// What answers where S3, DynamoDB, SQS and the console share one address: the adapter of the
// service that a request is for (core/aws/service_of_request.h says how that is told).
#pragma once

#include "core/aws/service_of_request.h"
#include "core/http/http.h"
#include "core/s3/wire/request.h"

namespace keelson {

// A client of SQS may wait this long for a message. The deadlines of its requests include that.
inline constexpr Duration kReceiveWaitMax = std::chrono::seconds(20);

// Stands before the SQS adapter. An unsigned form for STS has the same head as one for SQS or SNS,
// so this handler reads the body and passes STS's actions on to the S3 adapter.
class QueuesOrSts : public api::HttpHandler {
 public:
  // The adapters outlive this object.
  QueuesOrSts(api::HttpHandler& sqs, api::HttpHandler& s3) : sqs_(sqs), s3_(s3) {}

  api::HttpResponse handle(const api::HttpRequest& request, Deadline deadline) override {
    const bool is_for_sts = request.method == "POST" && request.raw_path == "/" &&
                            request.query.empty() && api::named_service(request).empty() &&
                            api::has_sts_action(request.body);
    if (is_for_sts) return s3_.handle(request, Deadline{deadline.at - kReceiveWaitMax});
    return sqs_.handle(request, deadline);
  }
  std::size_t body_limit(const api::HttpRequest& head) const override {
    return sqs_.body_limit(head);
  }
  api::HttpResponse refusal(const api::HttpRequest& head, int status,
                            std::string_view message) const override {
    return sqs_.refusal(head, status, message);
  }

 private:
  api::HttpHandler& sqs_;
  api::HttpHandler& s3_;
};

class SharedHandler : public api::HttpHandler {
 public:
  // The adapters outlive this object. `s3_domains`: a host below one of them names a bucket.
  SharedHandler(api::HttpHandler& s3, api::HttpHandler& dynamodb, api::HttpHandler& sqs,
                const std::vector<std::string>& s3_domains)
      : s3_(s3), dynamodb_(dynamodb), sqs_(sqs, s3), s3_domains_(s3_domains) {}

  // The handler of requests for queues, which may wait long.
  const api::HttpHandler& queues() const { return sqs_; }

  // The console is there from now on. It outlives this object.
  void add_console(api::HttpHandler& console) { console_ = &console; }

  api::HttpHandler& handler_of(const api::HttpRequest& head) override {
    return adapter_of(head).handler_of(head);
  }
  api::HttpResponse handle(const api::HttpRequest& request, Deadline deadline) override {
    return adapter_of(request).handle(request, deadline);
  }
  // Of what the server refuses before it has the whole head.
  api::HttpResponse refusal(const api::HttpRequest& head, int status,
                            std::string_view message) const override {
    return adapter_of(head).refusal(head, status, message);
  }

 private:
  api::HttpHandler& adapter_of(const api::HttpRequest& head) const {
    if (console_ != nullptr && api::is_for_console(head)) {
      const auto meant = api::s3::parse_resource(head, s3_domains_);
      if (!meant || meant->bucket == "admin") return *console_;
    }
    switch (api::service_of(head, api::s3::host_is_bucket(head, s3_domains_))) {
      case api::Service::dynamodb:
        return dynamodb_;
      case api::Service::sqs:
        return sqs_;
      case api::Service::s3:
        break;
    }
    return s3_;
  }

  api::HttpHandler& s3_;
  api::HttpHandler& dynamodb_;
  mutable QueuesOrSts sqs_;  // refusal() is const, and picks among handlers that are not.
  const std::vector<std::string> s3_domains_;
  api::HttpHandler* console_ = nullptr;
};

}  // namespace keelson
