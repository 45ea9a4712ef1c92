// S3 and SQS over one store that is a map, with the mover between them.
#pragma once

#include "core/events/destinations.h"
#include "core/events/mover.h"
#include "core/s3/s3_adapter.h"
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api::events {

class EventsFixture : public sqs::SqsFixture {
 protected:
  using Texts = std::vector<std::string>;

  EventsFixture() {
    s3_.send_events_to(destinations_);
    mover_.start();
    create("jobs");
    EXPECT_EQ(ask_s3("PUT", "/bucket").status, 200);
  }

  HttpResponse ask_s3(const std::string& method, const std::string& target, Bytes body = {},
                      HttpHeaders headers = {}) {
    HttpRequest request = make_request(method, target, std::move(headers), std::move(body));
    request.peer = "192.0.2.7:1234";
    return on_fiber([&] { return s3_.handle(request, Deadline::in(clock_, kLimit)); });
  }
  void put(const std::string& key) {
    EXPECT_EQ(ask_s3("PUT", "/bucket/" + key, "abc").status, 200);
  }

  static std::string tag(const std::string& name, const std::string& text) {
    return "<" + name + ">" + text + "</" + name + ">";
  }
  static std::string rule(const std::string& queue = "jobs", const std::string& event = "s3:*",
                          const std::string& more = "") {
    return tag("QueueConfiguration", tag("Queue", "arn:aws:sqs:us-east-1:000000000000:" + queue) +
                                         tag("Event", event) + more);
  }
  static std::string filter(const std::string& name, const std::string& value) {
    return tag("Filter", tag("S3Key", tag("FilterRule", tag("Name", name) + tag("Value", value))));
  }
  HttpResponse configure(const std::string& rules, HttpHeaders headers = {}) {
    return ask_s3("PUT", "/bucket?notification", tag("NotificationConfiguration", rules),
                  std::move(headers));
  }
  // Sets rules without a test message.
  void watch(const std::string& rules = rule()) {
    EXPECT_EQ(configure(rules, {{"x-amz-skip-destination-validation", "True"}}).status, 200);
  }

  // Takes all events out of the queue, each as "ObjectCreated:Put key".
  Texts events(const std::string& queue = "jobs") {
    Texts found = take_all(queue);
    for (std::string& body : found)
      body = value_of(body, "eventName") + " " + value_of(body, "key");
    return found;
  }
  std::size_t rows_with(std::string_view text) const {
    return static_cast<std::size_t>(std::ranges::count_if(
        store_.values, [&](const auto& row) { return row.first.find(text) != Bytes::npos; }));
  }

  FakeLeadership leadership_;
  S3Adapter s3_{clock_, scheduler_, chance_, store_, nullptr, {}};
  Destinations destinations_{adapter_.context()};
  Mover mover_{adapter_.context(), store_, leadership_, metrics_, {}};
};

}  // namespace keelson::api::events
