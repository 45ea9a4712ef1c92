// Tested by tests/core/coordinator/forward_test.cc.
#include "core/coordinator/forward.h"

#include <algorithm>
#include <utility>

#include "core/kv/wire.h"

// The fields of requests and replies, by the numbers of core/kv/kv.proto.
namespace keelson {

constexpr auto wire_form(protobuf::Of<ErrorCode>) {
  using Code = ErrorCode;
  return std::array{Code::timed_out,  Code::unavailable,      Code::connection_lost,
                    Code::not_leader, Code::invalid_argument, Code::not_found,
                    Code::io_error,   Code::no_space,         Code::corrupt,
                    Code::conflict,   Code::unsupported};
}
constexpr auto wire_form(protobuf::Of<Error>) {
  return std::tuple(protobuf::field(1, &Error::code), protobuf::field(2, &Error::message));
}

namespace kv {

// Whether there is what `outer` gives, a std::optional.
template <typename Outer>
constexpr auto presence(int number, Outer outer) {
  return converted<bool>(
      number, [=](const auto& record) { return std::invoke(outer, record).has_value(); },
      [=](auto& record, bool) { std::invoke(outer, record).emplace(); });
}
// A member of it.
template <typename Outer, typename T, typename Value>
constexpr auto within(int number, Outer outer, Value T::*member) {
  return converted<Value>(
      number,
      [=](const auto& record) {
        const std::optional<T>& part = std::invoke(outer, record);
        return part ? &((*part).*member) : nullptr;
      },
      [=](auto& record, Value&& value) {
        std::optional<T>& part = std::invoke(outer, record);
        if (!part) part.emplace();
        (*part).*member = std::move(value);
      });
}

// --- requests ---

constexpr auto wire_form(Of<ReadRequest>) {
  using Request = ReadRequest;
  const auto value_octets = [](const Request& request) {
    const bool is_limit = request.value_octets != SIZE_MAX;
    return is_limit ? std::optional(request.value_octets) : std::nullopt;
  };
  const auto set_value_octets = [](Request& request, std::size_t octets) {
    request.value_octets = octets;
  };
  return std::tuple(field(1, &Request::keys), presence(2, &Request::range),
                    within(3, &Request::range, &KeyRange::from),
                    within(4, &Request::range, &KeyRange::to), field(5, &Request::rows_limit),
                    field(6, &Request::at), field(7, &Request::uncertain_until),
                    converted<std::size_t>(8, value_octets, set_value_octets),
                    within(9, &Request::folding, &Folding::delimiter),
                    within(10, &Request::folding, &Folding::after),
                    field(11, &Request::is_backward), field(12, &Request::token));
}
constexpr auto wire_form(Of<CommandRequest>) {
  return std::tuple(field(1, &CommandRequest::entry), field(2, &CommandRequest::at_least),
                    field(3, &CommandRequest::before_term));
}
constexpr auto wire_form(Of<CeilingRequest>) {
  return std::tuple(field(1, &CeilingRequest::at_least), field(2, &CeilingRequest::begins_to_lead));
}
constexpr auto wire_form(Of<ForwardRequest>) {
  using Request = ForwardRequest;
  return std::tuple(field(1, &Request::request_id), field(2, &Request::group),
                    span<std::chrono::microseconds>(4, &Request::remaining),
                    field(5, &Request::hops), one_of<Work>(6, &Request::work),
                    field(10, &Request::now), field(11, &Request::first_sent));
}

// --- replies ---

constexpr auto wire_form(Of<BatchOutcome>) {
  // Earlier releases leave the source out, which the wire form of an enum does not allow.
  const auto source = [](const BatchOutcome& outcome) {
    return static_cast<std::uint64_t>(outcome.source);
  };
  const auto set_source = [](BatchOutcome& outcome, std::uint64_t number) {
    outcome.source = static_cast<BatchOutcome::Source>(std::min<std::uint64_t>(number, 2));
  };
  return std::tuple(field(1, &BatchOutcome::applied), field(2, &BatchOutcome::failed_condition),
                    field(3, &BatchOutcome::version),
                    converted<std::uint64_t>(4, source, set_source));
}
constexpr auto wire_form(Of<std::optional<VersionedValue>>) {
  return std::tuple(presence(1, std::identity()),
                    within(2, std::identity(), &VersionedValue::value),
                    within(3, std::identity(), &VersionedValue::version));
}
constexpr auto wire_form(Of<ReadReply>) {
  return std::tuple(field(1, &ReadReply::values), field(2, &ReadReply::rows),
                    field(3, &ReadReply::covered_to), field(4, &ReadReply::at),
                    field(5, &ReadReply::uncertain_until), field(6, &ReadReply::is_backward),
                    field(7, &ReadReply::outcome));
}
constexpr auto wire_form(Of<CeilingReply>) {
  return std::tuple(field(1, &CeilingReply::previous), field(2, &CeilingReply::ceiling));
}

// The result, if it is a T.
template <typename T>
constexpr auto result(int number) {
  return converted<T>(
      number,
      [](const ForwardReply& reply) {
        return reply.result ? std::get_if<T>(&*reply.result) : nullptr;
      },
      [](ForwardReply& reply, T&& answer) { reply.result = Answer(std::move(answer)); });
}
constexpr auto wire_form(Of<ForwardReply>) {
  using Reply = ForwardReply;
  const auto failure = [](const Reply& reply) {
    return reply.result ? nullptr : &reply.result.error();
  };
  const auto set_failure = [](Reply& reply, Error&& error) { reply.result = std::move(error); };
  return std::tuple(field(1, &Reply::request_id), result<BatchOutcome>(2), result<ReadReply>(3),
                    converted<Error>(4, failure, set_failure), field(5, &Reply::term),
                    field(6, &Reply::leader), result<CommandResult>(7), result<CeilingReply>(8),
                    field(9, &Reply::now));
}

Bytes to_bytes(const ForwardRequest& request) {
  return protobuf::encode_record(request);
}

Bytes to_bytes(const ForwardReply& reply) {
  return protobuf::encode_record(reply);
}

namespace {

// A node's clock follows the timestamps that it hears, and its nanoseconds end in the year 2262.
Result<void> expect_possible_time(Timestamp time) {
  constexpr Timestamp kLatest = timestamp_of(9'000'000'000'000);
  if (time <= kLatest) return {};
  return Error{ErrorCode::corrupt, "a peer has sent the impossible time " + to_string(time)};
}

// The sender's Coordinator::scan() has demanded the same.
bool can_fold(const KeyRange& range, const Folding& folding, bool is_backward) {
  return (range.to.empty() || range.from < range.to) && !folding.delimiter.empty() && !is_backward;
}

Timestamp time_to_reach(const Work& work) {
  if (const auto* read = std::get_if<ReadRequest>(&work)) return read->at.value_or(Timestamp());
  if (const auto* command = std::get_if<CommandRequest>(&work)) return command->at_least;
  if (const auto* ceiling = std::get_if<CeilingRequest>(&work)) return ceiling->at_least;
  return {};
}

}  // namespace

Result<ForwardRequest> forward_request_from_bytes(BytesView bytes) {
  TRY(auto request, protobuf::decode_record<ForwardRequest>(bytes, "forwarded request"));
  TRY(expect_possible_time(std::max(request.now, time_to_reach(request.work))));
  if (auto* const read = std::get_if<ReadRequest>(&request.work); read && read->range) {
    read->rows_limit = std::max<std::size_t>(1, read->rows_limit);
    if (read->folding && !can_fold(*read->range, *read->folding, read->is_backward)) {
      return Error{ErrorCode::corrupt, "forwarded request: its rows cannot be folded"};
    }
  }
  return request;
}

Result<ForwardReply> forward_reply_from_bytes(BytesView bytes) {
  constexpr auto kNone = static_cast<ErrorCode>(-1);
  ForwardReply reply;
  reply.result = Error{kNone, {}};
  TRY(protobuf::decode_record(bytes, "reply to a forwarded request", reply));
  TRY(expect_possible_time(reply.now));
  if (const auto* raised = reply.result ? std::get_if<CeilingReply>(&*reply.result) : nullptr) {
    TRY(expect_possible_time(std::max(raised->previous, raised->ceiling)));
  }
  if (reply.result || reply.result.error().code != kNone) return reply;
  return Error{ErrorCode::corrupt, "reply to a forwarded request: no result"};
}

}  // namespace kv
}  // namespace keelson
