// A queue of billed jobs on S3 and SQS. It knows only the AWS SDK and the standard library.
//
// Each job has a record in S3, which changes only on the condition that it is still as it was read.
// A message tells the workers of the job. A worker takes a lease, stores a result, and commits it.
#pragma once

#include <aws/core/utils/UUID.h>
#include <aws/core/utils/json/JsonSerializer.h>
#include <aws/s3/S3Client.h>
#include <aws/s3/model/DeleteObjectRequest.h>
#include <aws/s3/model/GetObjectRequest.h>
#include <aws/s3/model/PutObjectRequest.h>
#include <aws/sqs/SQSClient.h>
#include <aws/sqs/model/DeleteMessageRequest.h>
#include <aws/sqs/model/ReceiveMessageRequest.h>
#include <aws/sqs/model/SendMessageRequest.h>

#include <chrono>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <thread>
#include <utility>

namespace jobs {

inline constexpr const char* kBucket = "myjobs";
inline constexpr const char* kQueue = "myjobs";
inline constexpr std::chrono::milliseconds kLease = std::chrono::seconds(30);

struct Record {
  std::string state = "queued";  // It then is "running", and at last "done" or "cancelled".
  std::string owner = {};        // Each attempt of a worker has another one.
  std::int64_t lease_ends_ms = 0;
  std::string etag = {};

  bool is_over() const { return state == "done" || state == "cancelled"; }
};

class Queue {
 public:
  // A second submit of one id adds nothing.
  void submit(const std::string& id) {
    // A refusal may come from our own first try, whose answer was lost. So the message still goes.
    write(id, Record());
    const auto message =
        Aws::SQS::Model::SendMessageRequest().WithQueueUrl(kQueue).WithMessageBody(id);
    insist([&] { return sqs_.SendMessage(message); });
  }

  // Returns true if the job will never be done.
  bool cancel(const std::string& id) {
    while (true) {
      std::optional<Record> record = read(id);
      if (!record || record->is_over()) return record && record->state == "cancelled";
      record->state = "cancelled";
      if (write(id, *record)) return true;
    }
  }

  // Returns the job that this call has finished, if any. Its customer can then be billed.
  std::optional<std::string> work() {
    const auto poll =
        Aws::SQS::Model::ReceiveMessageRequest().WithQueueUrl(kQueue).WithWaitTimeSeconds(2);
    const auto received = insist([&] { return sqs_.ReceiveMessage(poll); });
    if (received.GetResult().GetMessages().empty()) return std::nullopt;
    const Aws::SQS::Model::Message& message = received.GetResult().GetMessages().front();
    const std::string id = message.GetBody();

    const std::optional<Record> claimed = claim(id);
    const bool is_finished = claimed && run(id, *claimed);
    // Another worker may have the lease, and may die. Only the message can then bring the job back.
    if (is_finished || read(id).value().is_over()) forget(message);
    return is_finished ? std::optional(id) : std::nullopt;
  }

  std::optional<Record> read(const std::string& id) {
    const std::optional<std::pair<std::string, std::string>> object = get("jobs/" + id);
    if (!object) return std::nullopt;
    const Aws::Utils::Json::JsonValue json(object->first);
    return Record{json.View().GetString("state"), json.View().GetString("owner"),
                  json.View().GetInt64("lease"), object->second};
  }

  // Returns nothing unless the job is done.
  std::optional<std::string> result(const std::string& id) {
    const std::optional<Record> record = read(id);
    if (!record || record->state != "done") return std::nullopt;
    return get(key_of_result(id, *record)).transform([](const auto& object) {
      return object.first;
    });
  }

 private:
  static std::int64_t now_ms() {
    return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  }

  static std::string key_of_result(const std::string& id, const Record& record) {
    return "results/" + id + "/" + record.owner;
  }

  // The SDK gives up after a few tries. This goes on until the service has said yes or no.
  template <typename Call>
  static auto insist(Call call) -> decltype(call()) {
    while (true) {
      auto outcome = call();
      if (outcome.IsSuccess()) return outcome;
      const auto status = static_cast<int>(outcome.GetError().GetResponseCode());
      if (status == 404 || status == 412) return outcome;
      std::this_thread::sleep_for(std::chrono::milliseconds(200));
    }
  }

  // Returns the body and the ETag.
  std::optional<std::pair<std::string, std::string>> get(const std::string& key) {
    const auto request = Aws::S3::Model::GetObjectRequest().WithBucket(kBucket).WithKey(key);
    const auto outcome = insist([&] { return s3_.GetObject(request); });
    if (!outcome.IsSuccess()) return std::nullopt;
    const std::string body(std::istreambuf_iterator<char>(outcome.GetResult().GetBody()), {});
    return std::pair(body, outcome.GetResult().GetETag());
  }

  bool put(Aws::S3::Model::PutObjectRequest request, const std::string& key,
           const std::string& body) {
    request.WithBucket(kBucket).WithKey(key);
    return insist([&] {
             request.SetBody(std::make_shared<Aws::StringStream>(body));
             return s3_.PutObject(request);
           })
        .IsSuccess();
  }

  // Returns false if the record is no longer as it was read. An earlier try may have changed it.
  bool write(const std::string& id, const Record& record) {
    Aws::S3::Model::PutObjectRequest request;
    record.etag.empty() ? request.SetIfNoneMatch("*") : request.SetIfMatch(record.etag);
    Aws::Utils::Json::JsonValue json;
    json.WithString("state", record.state).WithString("owner", record.owner);
    json.WithInt64("lease", record.lease_ends_ms);
    return put(request, "jobs/" + id, json.View().WriteCompact());
  }

  std::optional<Record> claim(const std::string& id) {
    Record record = read(id).value();
    if (record.is_over() || now_ms() < record.lease_ends_ms) return std::nullopt;
    record.state = "running";
    record.owner = Aws::Utils::UUID::RandomUUID();
    record.lease_ends_ms = now_ms() + kLease.count();
    write(id, record);
    const Record stored = read(id).value();
    return stored.owner == record.owner && !stored.is_over() ? std::optional(stored) : std::nullopt;
  }

  // Returns true if the job is done by this attempt.
  bool run(const std::string& id, Record record) {
    std::this_thread::sleep_for(std::chrono::milliseconds(200));  // This stands for the work.
    put({}, key_of_result(id, record), "the result of " + id);
    record.state = "done";
    if (write(id, record)) return true;
    const Record stored = read(id).value();
    if (stored.state == "done" && stored.owner == record.owner) return true;
    const auto request = Aws::S3::Model::DeleteObjectRequest().WithBucket(kBucket).WithKey(
        key_of_result(id, record));
    insist([&] { return s3_.DeleteObject(request); });
    return false;
  }

  // The message comes again if this fails.
  void forget(const Aws::SQS::Model::Message& message) {
    Aws::SQS::Model::DeleteMessageRequest request;
    sqs_.DeleteMessage(request.WithQueueUrl(kQueue).WithReceiptHandle(message.GetReceiptHandle()));
  }

  Aws::S3::S3Client s3_;
  Aws::SQS::SQSClient sqs_;
};

}  // namespace jobs
