// Tested by tests/admin/data_forwarding_test.cc.
#include "admin/cluster/forwarded_bodies.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace keelson::admin {

namespace {

constexpr const char* kBody = "body";
constexpr const char* kMore = "more";
constexpr const char* kOver = "over";
// How long either node waits for the other; the client's own pace is judged where it is connected.
constexpr Duration kSilence = std::chrono::seconds(60);
// The request itself may arrive a little after the first question about its body.
constexpr Duration kArrival = std::chrono::seconds(2);

}  // namespace

Result<Bytes> read_some(api::BodySource& source, std::size_t limit, Deadline deadline) {
  Bytes all;
  while (all.size() < limit) {
    TRY(const Bytes piece, source.next(deadline));
    if (piece.empty()) break;
    all += piece;
  }
  return all;
}

// --- requests ---

ForwardedBodies::ForwardedBodies(const Clock& clock, Scheduler& scheduler, PeerQuestions& peers)
    : clock_(clock), peers_(peers), changed_(scheduler) {
  peers_.on_forwarded(kBody, [this](NodeId, const std::string&, PeerQuestions::Message question,
                                    Deadline deadline) {
    return take(question.text, std::move(question.octets), deadline);
  });
}

ForwardedBodies::Body* ForwardedBodies::find(const std::string& id) const {
  const auto found = bodies_.find(id);
  return found == bodies_.end() ? nullptr : found->second;
}

Result<Bytes> ForwardedBodies::Body::next(Deadline deadline) {
  if (has_ended_) return Bytes();
  is_wanted_ = true;
  owner_.changed_.notify_all();
  const Deadline silence = Deadline::in(owner_.clock_, kSilence);
  while (!piece_ && !is_broken_) {
    if (owner_.changed_.wait(std::min(deadline, silence)) || piece_) continue;
    is_broken_ = deadline.at >= silence.at;
    return Error{ErrorCode::timed_out,
                 "no more of the body came from the node that has the client"};
  }
  if (is_broken_) return Error{ErrorCode::connection_lost, "the client has broken off"};
  is_wanted_ = false;
  Bytes piece = *std::exchange(piece_, std::nullopt);
  has_ended_ = piece.empty();
  return piece;
}

PeerQuestions::Message ForwardedBodies::take(const std::string& id, Bytes octets,
                                             Deadline deadline) {
  const Deadline arrival = std::min(deadline, Deadline::in(clock_, kArrival));
  while (find(id) == nullptr) {
    if (!changed_.wait(arrival) && find(id) == nullptr) return {kOver};
  }
  Body& body = *find(id);
  if (octets.starts_with('+')) body.piece_ = octets.substr(1);
  if (octets.starts_with('-')) body.is_broken_ = true;
  changed_.notify_all();
  // The body may be gone after each wait.
  while (Body* const present = find(id)) {
    if (present->is_wanted_ && !present->piece_) return {kMore};
    if (present->is_broken_ || !changed_.wait(deadline)) break;
  }
  return {kOver};
}

void ForwardedBodies::send(NodeId to, const std::string& id, api::BodySource& source,
                           const Caller& caller, Progress& progress) {
  const auto ask = [&](Bytes octets) {
    const Deadline patience = Deadline::in(clock_, kSilence);
    const auto answer = peers_.forward(to, kBody, {id, std::move(octets)}, caller, patience);
    return answer && answer->text == kMore;
  };
  if (!ask("?")) return;
  while (!progress.has_ended) {
    progress.has_begun = true;
    const auto piece = source.next(Deadline::never());
    // What is sent may have arrived, whatever becomes of the answer.
    progress.has_ended = piece && piece->empty();
    if (!ask(piece ? '+' + *piece : "-") || !piece) return;
  }
}

// --- answers ---

RestOfObject::RestOfObject(Ask ask, const api::HttpRequest& asked, const api::HttpHeaders& headers,
                           Bytes begun, std::uint64_t size)
    : ask_(std::move(ask)), size_(size), etag_(headers.get("ETag")), begun_(std::move(begun)) {
  request_.method = "GET";
  request_.set_target(asked.target);
  request_.peer = asked.peer;
  // "bytes 5-9/10"
  const std::string_view range = headers.get("Content-Range");
  const std::size_t from = range.find(' ');
  if (from != std::string_view::npos) {
    std::from_chars(range.data() + from + 1, range.data() + range.size(), at_);
  }
  end_ = at_ + size_;
}

Result<Bytes> RestOfObject::next(Deadline deadline) {
  if (!begun_.empty()) {
    at_ += begun_.size();
    return std::exchange(begun_, {});
  }
  if (at_ == end_) return Bytes();
  request_.headers.clear();
  request_.headers.add("If-Match", etag_);
  request_.headers.add(
      "Range", fmt::format("bytes={}-{}", at_, std::min(end_, at_ + kForwardedBytesMax) - 1));
  api::HttpResponse part = ask_(request_, deadline);
  if (part.status != 206) {
    return Error{ErrorCode::connection_lost, fmt::format("the rest was answered {}", part.status)};
  }
  if (part.source) {
    TRY(part.body, read_some(*part.source, SIZE_MAX, deadline));
  }
  at_ += part.body.size();
  return std::move(part.body);
}

}  // namespace keelson::admin
