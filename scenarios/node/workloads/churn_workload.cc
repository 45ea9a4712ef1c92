#include "scenarios/node/workloads/churn_workload.h"

#include <fmt/format.h>

#include <utility>

namespace keelson::scenarios {

namespace {

constexpr std::uint64_t kChurnedBuckets = 3;
constexpr Duration kChurnPatience = std::chrono::seconds(3);
constexpr Duration kChurnRetry = std::chrono::milliseconds(50);

// The error `done_before` says that an earlier attempt has succeeded.
void insist_on_table(Env& env, DynamoDbClient& tables, std::string_view operation,
                     const std::string& body, std::string_view done_before) {
  while (true) {
    const AwsJsonAnswer answer =
        tables.ask({.operation = operation, .body = body, .may_repeat = true}, kChurnPatience);
    if (answer.is_done() || answer.error.ends_with(done_before)) return;
    env.scheduler.sleep_for(kChurnRetry);
  }
}

}  // namespace

ChurnWorkload::ChurnWorkload(RunContext& context, const Options& options)
    : context_(context),
      options_(options),
      choices_(context.choices.stream("churn/requests")),
      machine_(context.world.add_machine("churner")),
      object_bytes_max_(options.data_bytes * 3 / 4) {}

void ChurnWorkload::start(std::size_t node) {
  node_ = node;
  machine_.start([this](Env& env) { work(env); });
}

void ChurnWorkload::work(Env& env) {
  S3Session session{env, machine_};
  DynamoDbClient tables(env, machine_, choices_, options_.nodes);
  fill_table(env, tables);
  for (std::uint64_t i = 0; i < kChurnedBuckets; ++i) {
    insist(session,
           {.method = "PUT", .target = fmt::format("/churn-{}", i), .headers = {}, .body = {}});
  }
  while (object_bytes_ < object_bytes_max_) put_object(session);
  is_filled_ = true;
  while (true) {
    const Instant begun = env.clock.now();
    const std::uint64_t bytes = put_object(session);
    while (object_bytes_ > object_bytes_max_) delete_object(session);
    if (!keeps_table_ && item_bytes_ > 0) {
      insist_on_table(env, tables, "DeleteTable", R"({"TableName":"churn"})",
                      "ResourceNotFoundException");
      item_bytes_ = 0;
    }
    env.scheduler.sleep_until(begun + Duration(bytes * 1'000'000'000 / options_.bytes_per_second));
  }
}

void ChurnWorkload::fill_table(Env& env, DynamoDbClient& tables) {
  insist_on_table(env, tables, "CreateTable",
                  R"({"TableName":"churn","BillingMode":"PAY_PER_REQUEST",)"
                  R"("AttributeDefinitions":[{"AttributeName":"k","AttributeType":"S"}],)"
                  R"("KeySchema":[{"AttributeName":"k","KeyType":"HASH"}]})",
                  "ResourceInUseException");
  const std::string text(15'000, 'i');
  for (; item_bytes_ < options_.data_bytes / 4; item_bytes_ += text.size()) {
    insist_on_table(
        env, tables, "PutItem",
        fmt::format(R"({{"TableName":"churn","Item":{{"k":{{"S":"{}"}},"v":{{"S":"{}"}}}}}})",
                    item_bytes_, text),
        "-");
  }
}

std::uint64_t ChurnWorkload::put_object(S3Session& session) {
  const std::uint64_t bytes = 1 + choices_.choose(96 << 10);
  std::string path = fmt::format("/churn-{}/{}", choices_.choose(kChurnedBuckets), written_bytes_);
  const Bytes body(bytes, static_cast<char>('a' + written_bytes_ % 26));
  insist(session, {.method = "PUT", .target = path, .headers = {}, .body = body});
  objects_.push_back({std::move(path), bytes});
  object_bytes_ += bytes;
  written_bytes_ += bytes;
  return bytes;
}

void ChurnWorkload::delete_object(S3Session& session) {
  std::swap(objects_[choices_.choose(objects_.size())], objects_.back());
  insist(session, {.method = "DELETE", .target = objects_.back().path, .headers = {}, .body = {}});
  object_bytes_ -= objects_.back().bytes;
  objects_.pop_back();
}

void ChurnWorkload::insist(S3Session& session, const HttpRequest& request) {
  const S3Asking asking{context_.world, context_.report, options_.nodes, kChurnPatience};
  while (true) {
    session.node = node_;
    if (ask_s3(asking, session, request).status / 100 == 2) return;
    session.env.scheduler.sleep_for(kChurnRetry);
  }
}

}  // namespace keelson::scenarios
