// S3 and the probes over HTTP/1.1 with keep-alive: one request at a time. Values are made as they
// are sent and compared as they come.
#include <algorithm>

#include "core/base/check.h"
#include "tools/load/http_answer.h"
#include "tools/load/session.h"

namespace keelson::load {

namespace {

constexpr std::size_t kPieceBytes = 64 << 10;
constexpr std::size_t kHeldBytes = 256 << 10;

class S3Session final : public Session {
 public:
  using Session::Session;

  void begin(std::size_t client, const Operation& operation) override {
    CHECK(!client_ && value_sent_ == value_.size());
    client_ = client;
    act_ = operation.act;
    value_ = operation.value;
    value_sent_ = 0;
    std::string target;
    if (act_ == Act::probe) {
      target = kind().probe_path;
    } else {
      target.append("/").append(kind().bucket);
      if (act_ != Act::prepare) target.append("/").append(operation.key);
    }
    const bool is_put = act_ == Act::put || act_ == Act::prepare;
    write_head(is_put ? "PUT" : "GET", target);
    if (act_ == Act::get) body_.emplace(operation.expected);
  }

 private:
  void write_head(std::string_view method, const std::string& target) {
    out().append(method).append(" ").append(target).append(" HTTP/1.1\r\n");
    if (kind().signing && act_ != Act::probe) {
      write_signed_fields(method, target);
    } else {
      out().append("Host: ").append(address()).append("\r\n");
    }
    if (method == "PUT") {
      out().append("Content-Length: ").append(std::to_string(value_.size())).append("\r\n");
    }
    out().append("\r\n");
  }

  void write_signed_fields(std::string_view method, const std::string& target) {
    api::HttpRequest request;
    request.method = std::string(method);
    request.set_target(target);
    request.headers.add("Host", address());
    if (value_.size() > kHeldBytes) {
      // Its hash would take a pass of its own over all of it.
      request.headers.add("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD");
    } else if (value_.size() == 0) {
      static const std::string of_nothing = to_hex(sha256({}));
      request.headers.add("X-Amz-Content-Sha256", of_nothing);
    } else {
      request.body = value_.whole();
    }
    sign(request, "s3");
    for (const auto& [name, content] : request.headers) {
      out().append(name).append(": ").append(content).append("\r\n");
    }
  }

  // The next of the value, little enough that no value is ever held.
  void gather() override {
    while (value_sent_ < value_.size() && out().size() < kHeldBytes) {
      const std::size_t count = std::min(kPieceBytes, value_.size() - value_sent_);
      value_.append_to(out(), value_sent_, count);
      value_sent_ += count;
    }
    if (early_status_ && value_sent_ == value_.size()) finish(*early_status_);
  }

  std::optional<std::size_t> take(BytesView bytes) override {
    std::size_t used = 0;
    if (!head_) {
      const auto end = bytes.find("\r\n\r\n");
      if (end == BytesView::npos) return 0;
      used = end + 4;
      if (!take_head(bytes.substr(0, end + 4))) return std::nullopt;
    }
    const BytesView piece = bytes.substr(used, head_->body_bytes);
    if (body_) body_->take(piece);
    head_->body_bytes -= piece.size();
    if (head_->body_bytes == 0) take_answer();
    return used + piece.size();
  }

  bool take_head(std::string_view text) {
    if (client_ && !early_status_) head_ = parse_answer_head(text);
    return head_.has_value();
  }

  void take_answer() {
    const bool is_wrong = body_ && head_->status == 200 && !body_->is_good();
    const int status = is_wrong ? kWrongAnswer : head_->status;
    // A refusal may come before the value is sent. The server takes the rest of it, or hangs up.
    early_status_ = status;
    if (value_sent_ == value_.size()) finish(status);
  }

  void finish(int status) {
    if (head_ && head_->is_last) hear_last();
    head_.reset();
    body_.reset();
    early_status_.reset();
    value_sent_ = value_.size();
    answer(*std::exchange(client_, std::nullopt), status);
  }

  void give_up() override {
    if (client_) finish(early_status_.value_or(kConnectionLost));
  }

  std::optional<std::size_t> client_;  // Whose request is under way.
  Act act_ = Act::probe;
  Value value_;  // What it puts,
  std::size_t value_sent_ = 0;  // and so much of it is sent, or in out().
  std::optional<AnswerHead> head_;  // Its body_bytes are those still to come.
  std::optional<BodyCheck> body_;    // Of a get.
  std::optional<int> early_status_;  // Answered before the value was sent.
};

}  // namespace

std::unique_ptr<Session> make_s3_session(const SessionOptions& options) {
  return std::make_unique<S3Session>(options);
}

}  // namespace keelson::load
