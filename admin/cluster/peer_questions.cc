// Tested by tests/admin/nodes/whole_nodes_test.cc.
#include "admin/cluster/peer_questions.h"

#include <algorithm>
#include <boost/json.hpp>

#include "admin/requests/answers.h"
#include "admin/requests/json_body.h"
#include "core/runtime/task_group.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

Bytes with_octets(const json::object& object, BytesView octets) {
  Bytes text = json::serialize(object);
  if (octets.empty()) return text;
  text += '\0';
  return text.append(octets);
}

// The text, which is JSON and has no NUL, and the octets behind it.
std::pair<BytesView, BytesView> part_octets(BytesView bytes) {
  const std::size_t end = std::min(bytes.find('\0'), bytes.size());
  return {bytes.substr(0, end), bytes.substr(std::min(end + 1, bytes.size()))};
}

}  // namespace

std::int64_t microseconds_until(Deadline deadline, const Clock& clock) {
  return std::chrono::duration_cast<std::chrono::microseconds>(deadline.at - clock.now()).count();
}

Duration span_in(const json::object& message, std::string_view name) {
  constexpr std::uint64_t kMost = std::chrono::microseconds(std::chrono::days(1)).count();
  return std::chrono::microseconds(std::min(number_in(message, name), kMost));
}

Deadline deadline_in(const json::object& message, const Clock& clock) {
  return Deadline::in(clock, span_in(message, "remaining_us"));
}

void PeerQuestions::on(const std::string& name, AdminRole least, Answer answer) {
  on_forwarded(name,
               [this, least, answer = std::move(answer)](NodeId, const std::string& authorization,
                                                         const Message& question,
                                                         Deadline deadline) -> Message {
                 // A session's check asks the store, whose leader may hang. It must leave time for
                 // the answer, or this node would seem to be the one that hangs.
                 const Deadline soon = Deadline::in(clock_, (deadline.at - clock_.now()) / 4);
                 const auto caller = authenticator_.recognise(authorization, false, soon);
                 if (!caller) return {.text = caller.error().body, .status = caller.error().status};
                 if (least == AdminRole::full && !expect_full(*caller))
                   return {.text = "", .status = 403};
                 return {answer(*caller, question.text, deadline)};
               });
}

Result<PeerQuestions::Message> PeerQuestions::forward(NodeId to, const std::string& name,
                                                      const Message& question, const Caller& caller,
                                                      Deadline deadline) {
  const json::object asked{{"ask", name},
                           {"about", question.text},
                           {"remaining_us", microseconds_until(deadline, clock_)},
                           {"authorization", caller.authorization}};
  TRY(const Bytes reply, control_.call(to, with_octets(asked, question.octets), deadline));
  const auto [text, octets] = part_octets(reply);
  const auto answer = parse_object(text);
  if (!answer) return Error{ErrorCode::timed_out, to_string(to) + " gave no usable answer"};
  if (number_in(*answer, "status") != 200) {
    return Error{ErrorCode::unsupported, to_string(to) + " has refused to answer"};
  }
  return Message{text_in(*answer, "body"), Bytes(octets)};
}

std::map<NodeId, PeerQuestions::Reply> PeerQuestions::ask(const std::vector<NodeId>& nodes,
                                                          const std::string& name,
                                                          const std::string& about,
                                                          const Caller& caller, Deadline deadline) {
  std::map<NodeId, Reply> replies;
  for (const NodeId node : nodes) replies[node];
  const Message question{about};
  TaskGroup asking(scheduler_);
  for (auto& entry : replies) {
    const NodeId node = entry.first;
    Reply& reply = entry.second;
    asking.spawn("ask a peer", [this, node, &reply, &name, &question, &caller, deadline] {
      const Instant begun = clock_.now();
      auto answer = forward(node, name, question, caller, deadline);
      reply.took = clock_.now() - begun;
      reply.is_there = answer || answer.error().code == ErrorCode::unsupported;
      if (answer) reply.body = std::move(answer->text);
    });
  }
  (void)asking.join(deadline);
  return replies;
}

std::optional<Bytes> PeerQuestions::serve(NodeId from, BytesView request) {
  const auto [text, octets] = part_octets(request);
  const auto question = parse_object(text);
  if (!question || !question->contains("ask")) return std::nullopt;
  const auto served = served_.find(text_in(*question, "ask"));
  const Message answer = served == served_.end()
                             ? Message{.text = "", .status = 404}
                             : served->second(from, text_in(*question, "authorization"),
                                              {text_in(*question, "about"), Bytes(octets)},
                                              deadline_in(*question, clock_));
  return with_octets({{"status", answer.status}, {"body", answer.text}}, answer.octets);
}

}  // namespace keelson::admin
