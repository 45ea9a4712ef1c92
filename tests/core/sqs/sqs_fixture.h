// An SQS listener without a network, over a store that is a map. Requests and answers are JSON with
// ' in the place of ".
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <list>
#include <optional>
#include <string>
#include <utility>

#include "core/sqs/sqs_adapter.h"
#include "core/sqs/store/queue_keys.h"
#include "tests/core/aws/adapter_fixture.h"

namespace keelson::api::sqs {

// Gives versions that are timestamps, as groups do.
class TimedStore : public RememberingStore {
 public:
  explicit TimedStore(const Clock& clock) : clock_(clock) {
    next_version = [this] { return last_ = std::max(last_ + 1, wall().value); };
  }

  kv::Timestamp now() override {
    return lagging_time.value_or(std::max(kv::Timestamp(last_), wall()));
  }

  Result<kv::BatchOutcome> execute(kv::Batch batch, Deadline deadline) override {
    ++batches;
    return RememberingStore::execute(std::move(batch), deadline);
  }
  Result<std::vector<std::optional<kv::VersionedValue>>> get(std::vector<Bytes> keys,
                                                             Deadline deadline) override {
    if (++reads == leaps_at_read) leap_ms = 86'400'000;
    if (keys.at(0) == unreadable_key) return Error{ErrorCode::unavailable, "no leader"};
    const bool are_messages = keys.at(0).size() > kKindAt && keys[0][kKindAt] == 'b';
    if (are_messages && others_delete_what_is_read) return {{std::nullopt}};
    TRY(auto rows, FakeStore::get(std::move(keys), deadline));
    for (const auto& row : rows) {
      if (row) observe(*row);
    }
    return rows;
  }
  Result<kv::ScanReply> scan(kv::ScanRequest request, Deadline deadline) override {
    if (++reads == leaps_at_read) leap_ms = 86'400'000;
    rows_scanned_most = std::max(rows_scanned_most, request.rows_limit);
    TRY(kv::ScanReply reply, FakeStore::scan(std::move(request), deadline));
    for (const kv::ScannedRow& row : reply.rows) observe(row.value);
    return reply;
  }

  // If it is set, this node's time is behind. It only moves on to that of the rows that it reads.
  std::optional<kv::Timestamp> lagging_time;
  std::int64_t leap_ms = 0;       // The log's time is this far ahead of the clock.
  std::size_t leaps_at_read = 0;  // The log's time leaps by a day during the read of this number.
  bool others_delete_what_is_read = false;
  Bytes unreadable_key;
  std::size_t batches = 0;
  std::size_t reads = 0;
  std::size_t rows_scanned_most = 0;

 private:
  kv::Timestamp wall() const { return kv::timestamp_of(clock_.wall_ms() + leap_ms); }
  void observe(const kv::VersionedValue& row) {
    if (lagging_time) lagging_time = std::max(*lagging_time, kv::Timestamp(row.version));
  }

  const Clock& clock_;
  std::uint64_t last_ = 0;
};

class SqsFixture : public AdapterFixture {
 protected:
  static constexpr Duration kLimit = std::chrono::seconds(30);

  static HttpRequest json_request(const std::string& action, const std::string& request,
                                  HttpHeaders headers = {}) {
    headers.add("X-Amz-Target", "AmazonSQS." + action);
    return make_request("POST", "/", std::move(headers), quoted(request));
  }

  HttpResponse send(const HttpRequest& request) {
    return on_fiber([&] { return adapter_.handle(request, Deadline::in(clock_, kLimit)); });
  }

  // The answer, or "QueueDoesNotExist: why".
  static std::string text_of(const HttpResponse& response) {
    std::string body = response.body;
    std::replace(body.begin(), body.end(), '"', '\'');
    if (response.status == 200) return body;
    const std::size_t type = body.find('#') + 1;
    const std::size_t message = body.find("'message':'") + 11;
    return body.substr(type, body.find('\'', type) - type) + ": " +
           body.substr(message, body.rfind('\'') - message);
  }
  std::string ask(const std::string& action, const std::string& request, HttpHeaders headers = {}) {
    return text_of(send(json_request(action, request, std::move(headers))));
  }

  // The query protocol: parameters as they are in a form.
  HttpResponse ask_form(const std::string& form, const std::string& path = "/") {
    return send(make_request("POST", path,
                             {{"Content-Type", "application/x-www-form-urlencoded; charset=utf-8"}},
                             form));
  }

  // The first value of a member in an answer.
  static std::string value_of(const std::string& answer, const std::string& member) {
    const std::string beginning = "'" + member + "':'";
    const std::size_t at = answer.find(beginning);
    if (at == std::string::npos) return "";
    const std::size_t from = at + beginning.size();
    return answer.substr(from, answer.find('\'', from) - from);
  }
  static std::vector<std::string> values_of(std::string answer, const std::string& member) {
    std::vector<std::string> values;
    const std::string beginning = "'" + member + "':'";
    for (std::size_t at; (at = answer.find(beginning)) != std::string::npos;) {
      answer.erase(0, at + beginning.size());
      values.push_back(answer.substr(0, answer.find('\'')));
    }
    return values;
  }

  // `attributes` are members of Attributes: "'DelaySeconds':'5'".
  void create(const std::string& name, std::string attributes = "") {
    if (name.ends_with(".fifo")) {
      attributes = "'FifoQueue':'true'" + (attributes.empty() ? "" : "," + attributes);
    }
    EXPECT_EQ(ask("CreateQueue", "{'QueueName':'" + name + "','Attributes':{" + attributes + "}}"),
              "{'QueueUrl':'http://localhost/000000000000/" + name + "'}");
  }
  std::string post(const std::string& queue, const std::string& body,
                   const std::string& more = "") {
    return ask("SendMessage",
               "{'QueueUrl':'" + queue + "','MessageBody':'" + body + "'" + more + "}");
  }
  std::string receive(const std::string& queue, const std::string& more = "") {
    return ask("ReceiveMessage", "{'QueueUrl':'" + queue + "'" + more + "}");
  }
  std::vector<std::string> bodies(const std::string& queue, const std::string& more = "") {
    return values_of(receive(queue, ",'MaxNumberOfMessages':10" + more), "Body");
  }
  std::string remove(const std::string& queue, const std::string& handle) {
    return ask("DeleteMessage", "{'QueueUrl':'" + queue + "','ReceiptHandle':'" + handle + "'}");
  }
  // Empties a queue whose messages may be JSON objects, and returns their bodies.
  std::vector<std::string> take_all(const std::string& queue) {
    std::vector<std::string> found;
    for (std::string answer; (answer = receive(queue)).starts_with("{'Messages'");) {
      remove(queue, value_of(answer, "ReceiptHandle"));
      std::erase(answer, '\\');
      const std::size_t from = answer.find("'Body':'") + 8;
      found.push_back(answer.substr(from, answer.rfind('\'') - from));
    }
    return found;
  }
  std::string hide(const std::string& queue, const std::string& handle, int seconds) {
    return ask("ChangeMessageVisibility", "{'QueueUrl':'" + queue + "','ReceiptHandle':'" + handle +
                                              "','VisibilityTimeout':" + std::to_string(seconds) +
                                              "}");
  }

  // --- time, and requests that wait ---

  // A request on a fiber of its own, whose answer comes when it comes.
  struct Pending {
    std::optional<std::string> answer;
    Fiber* fiber = nullptr;
  };
  Pending& begin(const std::string& action, const std::string& request) {
    Pending& pending = pending_.emplace_back();
    pending.fiber =
        &fibers_.spawn("request", [this, &pending, http = json_request(action, request)] {
          pending.answer = text_of(adapter_.handle(http, Deadline::in(clock_, kLimit)));
        });
    scheduler_.run_ready();
    return pending;
  }

  void advance(Duration span) { run_until(scheduler_, clock_, clock_.now() + span); }

  TimedStore store_{clock_};
  Metrics metrics_;
  SqsAdapter adapter_{clock_, scheduler_, chance_, store_, nullptr, metrics_, {}};
  std::list<Pending> pending_;
  TaskGroup fibers_{scheduler_};
};

}  // namespace keelson::api::sqs
