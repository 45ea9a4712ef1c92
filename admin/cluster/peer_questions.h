// PeerQuestions: what the admin listeners of nodes ask each other, besides the orders of
// operator_api.h. Each question goes with the caller's proof, which the node that is asked checks
// by itself.
//
//   question = {"ask":NAME,"about":TEXT,"remaining_us":N,"authorization":A}
//   answer   = {"status":200,"body":TEXT}, or another status and an error
//
// Behind either of them there may be a NUL, and then octets that are no text.
#pragma once

#include <boost/json/fwd.hpp>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "admin/cluster/cluster_control.h"
#include "admin/login/authenticator.h"
#include "core/runtime/scheduler.h"

namespace keelson::admin {

// Another node has another clock, so it is told a deadline as the time that is left.
std::int64_t microseconds_until(Deadline deadline, const Clock& clock);
// Returns a member that counts microseconds. It is cut to a day, so that no deadline overflows.
Duration span_in(const boost::json::object& message, std::string_view name);
// The deadline of a message that has "remaining_us".
Deadline deadline_in(const boost::json::object& message, const Clock& clock);

class PeerQuestions {
 public:
  // The references outlive this object.
  PeerQuestions(const Clock& clock, Scheduler& scheduler, ClusterControl& control,
                const Authenticator& authenticator)
      : clock_(clock), scheduler_(scheduler), control_(control), authenticator_(authenticator) {}

  // A question, or its answer.
  struct Message {
    std::string text;
    Bytes octets = {};
    int status = 200;  // Of an answer.
  };
  // Makes the answer to a peer; may suspend until the deadline. `authorization` is the proof of
  // whoever asks. It is not checked yet, as only this function knows what they must be allowed.
  using Serve = std::function<Message(NodeId from, const std::string& authorization,
                                      Message question, Deadline deadline)>;
  void on_forwarded(const std::string& name, Serve serve) { served_[name] = std::move(serve); }

  // The same for a caller who is known, and has that role, or full.
  using Answer =
      std::function<std::string(const Caller& caller, std::string_view about, Deadline deadline)>;
  void on(const std::string& name, AdminRole least, Answer answer);

  // Asks one node. Errors: unsupported (it refused, or is older, and has done nothing), and those
  // of ClusterControl::call().
  Result<Message> forward(NodeId to, const std::string& name, const Message& question,
                          const Caller& caller, Deadline deadline);

  struct Reply {
    bool is_there = false;            // The node has said something.
    std::optional<std::string> body;  // Nothing if it refused: a starting one knows no questions.
    Duration took{};
  };
  // Asks each of the nodes, none of which is this one, and waits for all until the deadline.
  std::map<NodeId, Reply> ask(const std::vector<NodeId>& nodes, const std::string& name,
                              const std::string& about, const Caller& caller, Deadline deadline);

  // The answer to what a peer has sent; nothing if that is no question.
  std::optional<Bytes> serve(NodeId from, BytesView request);

 private:
  const Clock& clock_;
  Scheduler& scheduler_;
  ClusterControl& control_;
  const Authenticator& authenticator_;
  std::map<std::string, Serve> served_;
};

}  // namespace keelson::admin
