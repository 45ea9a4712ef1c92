// SQS. A message has the time at which it was sent before its value, so that whoever receives it
// can tell how long it was on its way:
//
//   body = sent:16 hex value                  sent: now_ns() of this process, or of one before it
//
// Act::pass sends a message, waits for one, which may be another client's, and deletes it: as many
// messages wait as before. What is received must be a value that somebody may have sent.
#include <fmt/format.h>

#include "core/base/check.h"
#include "tools/load/aws_json_session.h"

namespace keelson::load {

namespace {

constexpr std::size_t kHexDigits = 16;

// The text of a member that no value can be mistaken for, as values have no quotation marks.
BytesView member_of(BytesView body, std::string_view name) {
  const std::string begins = fmt::format(R"("{}":")", name);
  const std::size_t at = body.find(begins);
  if (at == BytesView::npos) return {};
  const std::size_t from = at + begins.size();
  return body.substr(from, body.find('"', from) - from);
}

class SqsSession final : public AwsJsonSession {
 public:
  explicit SqsSession(const SessionOptions& options)
      : AwsJsonSession({.name = "sqs", .target = "AmazonSQS."}, options) {}

 private:
  enum class Step { create, find, send, receive, remove };

  std::string_view compose(const Operation& operation) override {
    operation_ = operation;
    operation_.key = {};  // Gone before the operation ends.
    if (operation.act != Act::prepare) return url_.empty() ? compose_find() : compose_send();
    step_ = Step::create;
    request_ = fmt::format(R"({{"QueueName":"{}"}})", kind().bucket);
    return "CreateQueue";
  }

  std::string_view compose_find() {
    step_ = Step::find;
    request_ = fmt::format(R"({{"QueueName":"{}"}})", kind().bucket);
    return "GetQueueUrl";
  }

  std::string_view compose_send() {
    CHECK(operation_.act == Act::put || operation_.act == Act::pass);
    step_ = Step::send;
    request_ = fmt::format(R"({{"QueueUrl":"{}","MessageBody":"{:016x})", url_, now_ns());
    add_value(operation_.value);
    request_ += R"("})";
    return "SendMessage";
  }

  std::string_view compose_receive() {
    step_ = Step::receive;
    request_ = fmt::format(R"({{"QueueUrl":"{}","WaitTimeSeconds":20}})", url_);
    return "ReceiveMessage";
  }

  std::string_view compose_remove(BytesView receipt) {
    step_ = Step::remove;
    request_ = fmt::format(R"({{"QueueUrl":"{}","ReceiptHandle":"{}"}})", url_, receipt);
    return "DeleteMessage";
  }

  std::optional<int> judge(int status, BytesView body) override {
    if (status != 200) return status;
    switch (step_) {
      case Step::create:
      case Step::remove:
        return status;
      case Step::find:
        url_ = std::string(member_of(body, "QueueUrl"));
        if (url_.empty()) return kWrongAnswer;
        go_on(compose_send());
        return std::nullopt;
      case Step::send:
        if (operation_.act == Act::put) return status;
        go_on(compose_receive());
        return std::nullopt;
      case Step::receive:
        break;
    }
    const BytesView receipt = member_of(body, "ReceiptHandle");
    if (receipt.empty() || !take_message(member_of(body, "Body"))) return kWrongAnswer;
    go_on(compose_remove(receipt));
    return std::nullopt;
  }

  // False: nobody has sent that.
  bool take_message(BytesView text) {
    const auto sent = parse_hex(text.substr(0, kHexDigits));
    if (!sent) return false;
    const BytesView value = text.substr(kHexDigits);
    Expected expected = operation_.expected;
    // Any key will do, as messages of all clients come. Short values do not have theirs.
    if (value.size() >= 2 * kHexDigits) {
      const auto key = parse_hex(value.substr(kHexDigits, kHexDigits));
      if (!key) return false;
      expected.key = *key;
    }
    if (!is_value(value, expected)) return false;
    on_way(now_ns() - static_cast<std::int64_t>(*sent));
    return true;
  }

  Operation operation_{.act = Act::probe};
  Step step_ = Step::create;
  std::string url_;  // Of the queue, as the server has it.
};

}  // namespace

std::unique_ptr<Session> make_sqs_session(const SessionOptions& options) {
  return std::make_unique<SqsSession>(options);
}

}  // namespace keelson::load
