// Tested by tests/core/s3/copies_test.cc.
#include "core/s3/objects/long_answer.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "core/http/xml.h"
#include "core/runtime/task_group.h"

namespace keelson::api::s3 {

namespace {

constexpr Duration kQuick = std::chrono::milliseconds(500);
constexpr Duration kBetweenBlanks = std::chrono::seconds(2);

class LongAnswer : public BodySource {
 public:
  LongAnswer(const Context& context, const Call& call, LongWork work)
      : clock_(context.clock),
        http_(call.http),
        request_(call.request),
        id_(call.id),
        who_(call.who == nullptr ? access::Identity::root() : *call.who),
        is_done_(context.scheduler),
        fibers_(context.scheduler) {
    // Without one the call would have a deadline for all of it.
    http_.body_source = &no_body_;
    fibers_.spawn("long answer", [this, work = std::move(work)] {
      result_ = work(Call{http_, request_, id_, clock_, Deadline::never(), {}, &who_});
      is_done_.set();
    });
  }

  bool wait(Duration span) { return is_done_.wait(Deadline::in(clock_, span)); }
  Answer take() { return *std::move(result_); }

  Result<Bytes> next(Deadline deadline) override {
    // The declaration has to be the very first thing in a document; blanks may follow it.
    if (!std::exchange(has_begun_, true)) return xml_declaration();
    if (has_ended_) return Bytes();
    if (!is_done_.wait(std::min(deadline, Deadline::in(clock_, kBetweenBlanks)))) return Bytes(" ");
    has_ended_ = true;
    const std::string document = *result_ ? (**result_).body : error_of(result_->error());
    return Bytes(document.substr(xml_declaration().size()));
  }

 private:
  std::string error_of(const Refusal& refusal) const {
    const std::string message =
        refusal.message.empty() ? std::string(refusal.error.message) : refusal.message;
    return s3_error_xml(refusal.error.code, message, http_.raw_path, id_, refusal.region);
  }

  const Clock& clock_;
  BytesSource no_body_{Bytes()};
  HttpRequest http_;
  const Request request_;
  const std::string id_;
  const access::Identity who_;
  bool has_begun_ = false;
  bool has_ended_ = false;
  std::optional<Answer> result_;
  Event is_done_;
  TaskGroup fibers_;
};

}  // namespace

Answer answer_early(const Context& context, const Call& call, LongWork work) {
  auto answer = std::make_unique<LongAnswer>(context, call, std::move(work));
  if (answer->wait(kQuick)) return answer->take();
  return HttpResponse{.headers = {{"Content-Type", "application/xml"}},
                      .source = std::move(answer)};
}

}  // namespace keelson::api::s3
