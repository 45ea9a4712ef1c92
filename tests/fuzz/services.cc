// Whole requests to S3, DynamoDB, SQS, SNS, STS and the admin API, over a store that is a map. Each
// part is a request (dialogue.h). The header "Sign: s3" has root sign it for that service, and an
// input with such a header meets a node that has keys. "Content-MD5: ?" gets the right digest.
#include <chrono>
#include <optional>

#include "admin/admin_listener.h"
#include "core/aws/sigv4.h"
#include "core/aws_faults/call.h"
#include "core/digest/checksums.h"
#include "core/dynamodb/dynamodb_adapter.h"
#include "core/events/destinations.h"
#include "core/http/http_parser.h"
#include "core/node/shared_handler.h"
#include "core/runtime/task_group.h"
#include "core/s3/s3_adapter.h"
#include "core/sns/sns_service.h"
#include "core/sqs/sqs_adapter.h"
#include "tests/admin/fake_cluster.h"
#include "tests/core/http/fakes.h"
#include "tests/core/runtime/manual_clock.h"
#include "tests/fuzz/dialogue.h"

namespace keelson::api {
namespace {

constexpr Duration kPatience = std::chrono::seconds(30);

// Like the coordinator, it takes versions from the time, and demands that a scan makes sense.
class StrictStore : public FakeStore {
 public:
  explicit StrictStore(const Clock& clock) : clock_(clock) {
    next_version = [this] { return now().value + 1; };
  }
  Result<kv::ScanReply> scan(kv::ScanRequest request, Deadline deadline) override {
    CHECK(request.rows_limit > 0 && (request.to.empty() || request.from < request.to));
    CHECK(!request.folding || (!request.folding->delimiter.empty() && !request.is_backward));
    return FakeStore::scan(std::move(request), deadline);
  }
  kv::Timestamp now() override {
    return std::max(kv::Timestamp(version), kv::timestamp_of(clock_.wall_ms()));
  }

 private:
  const Clock& clock_;
};

class Services {
 public:
  Services(const Clock& clock, Scheduler& scheduler, const Credentials* keys)
      : clock_(clock), scheduler_(scheduler), keys_(keys) {
    s3_.send_events_to(destinations_);
    sqs_.serve_topics(topics_);
    shared_.add_console(admin_);
  }

  // Returns nothing for a request that the HTTP server would not pass on.
  std::optional<HttpResponse> ask(BytesView wire) {
    HttpRequestParser parser({});
    wire.remove_prefix(parser.put(wire));
    if (parser.error() || !parser.head_done()) return std::nullopt;
    HttpRequest& request = parser.request();
    request.body = wire;
    if (parser.body_size() != wire.size()) return std::nullopt;
    request.peer = "127.0.0.1:1234";
    request.step_time = kPatience;
    if (request.headers.get("Content-MD5") == "?") {
      request.headers.set("Content-MD5", base64_encode(md5(wire)));
    }
    const std::string service(request.headers.get("Sign"));
    if (!service.empty() && parse_query(request.query, false)) {
      sign_request(request, {"root", "secret", "us-east-1", service}, clock_.wall_ms());
    }
    (void)aws_faults::parse_call(request, domains_);
    return answer(request);
  }

 private:
  HttpResponse answer(HttpRequest& request) {
    HttpHandler& handler = shared_.handler_of(request);
    BytesSource body(request.body);
    if (handler.streams_body(request)) {
      request.body_source = &body;
      request.body.clear();
    }
    const Deadline deadline = Deadline::in(clock_, kPatience);
    HttpResponse response = handler.handle(request, deadline);
    const auto source = std::move(response.source);
    if (source == nullptr || !source->size()) return response;
    while (response.body.size() < source->size()) response.body += *source->next(deadline);
    CHECK(response.body.size() == source->size());
    return response;
  }

  const Clock& clock_;
  Scheduler& scheduler_;
  const Credentials* const keys_;
  const std::vector<std::string> domains_ = {"s3.test"};
  CountingChance random_;
  StrictStore store_{clock_};
  Metrics metrics_;
  const s3::Options small_parts_{.domains = domains_,
                                 .chunk_bytes = 64,
                                 .inline_bytes_max = 16,
                                 .part_bytes_min = 4,
                                 .is_encrypted_at_rest = true};
  S3Adapter s3_{clock_, scheduler_, random_, store_, keys_, small_parts_};
  DynamoDbAdapter dynamodb_{clock_, scheduler_, random_, store_, keys_, {}};
  sns::SnsService topics_;
  SqsAdapter sqs_{clock_, scheduler_, random_, store_, keys_, metrics_, {}};
  events::Destinations destinations_{sqs_.context()};
  admin::TwoGroups cluster_;
  admin::FakeControl control_{clock_, cluster_};
  admin::RememberedLog log_;
  AdminKeys operators_;
  admin::AdminListener admin_{{clock_, scheduler_, random_, log_, cluster_, control_, store_,
                               operators_, nullptr, &sqs_.context()},
                              {.s3 = small_parts_}};
  SharedHandler shared_{s3_, dynamodb_, sqs_, domains_};
};

void check(std::string_view input) {
  static StackPool stacks;  // Mapping a stack takes longer than most requests.
  ManualClock clock;
  clock.advance_to(Instant{1'700'000'000'000'000'000});
  Scheduler scheduler(clock, stacks);
  Credentials keys;
  keys.add("root", "secret");
  Services services(clock, scheduler, input.find("\nSign:") != input.npos ? &keys : nullptr);
  fuzz::Dialogue dialogue;
  TaskGroup client(scheduler);
  while (!input.empty()) {
    const std::string_view part = take_part(input);
    client.spawn("client", [&] {
      const auto answer = services.ask(dialogue.to_wire(part));
      if (answer) dialogue.check_answer(part, *answer);
    });
    for (const Instant limit = clock.now() + 2 * kPatience; client.size() > 0;) {
      CHECK(clock.now() < limit);
      run_until(scheduler, clock, clock.now() + std::chrono::milliseconds(200));
    }
  }
}

}  // namespace
}  // namespace keelson::api

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  keelson::api::check({reinterpret_cast<const char*>(data), size});
  return 0;
}
