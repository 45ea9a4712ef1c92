// CallWatcher: hears each call of a ClusterClient on the calling fiber, and may suspend or kill it.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/runtime/clock.h"
#include "core/runtime/network.h"
#include "scenarios/base/history.h"

namespace keelson::scenarios {

class ClusterClient;

// One call. It is destroyed without end() if its fiber is killed.
class WatchedCall {
 public:
  virtual ~WatchedCall() = default;
  // The call is a request to SQS. Returns how long the node may keep it, as LongPolls does.
  virtual Duration wait_of(std::string_view operation, const std::string& json) = 0;
  // A server has answered with this value, or has refused with this message.
  virtual void on_answer(const std::string& said) = 0;
  // If this returns true, the client does not learn of that answer.
  virtual bool loses_answer() { return false; }
  virtual void end(Outcome outcome, const std::string& refusal, const std::string& value) = 0;
  // The call is a leader probe, which leaves now. Its status is 0 without an answer.
  virtual void before_probe(std::size_t /*node*/, const std::string& /*target*/, int /*port*/) {}
  virtual void after_probe(int /*status*/) {}
};

// A test's clients reach these machines beside the nodes.
struct Destinations {
  std::map<std::string, std::vector<std::string>> services = {};  // It has the machines of each.
  Address gateway = {};  // If it is set, all calls of the four services go there.
};

class CallWatcher {
 public:
  virtual ~CallWatcher() = default;

  virtual const Destinations& destinations() const = 0;
  // A process of the machine has made this client, or has destroyed it if it is null.
  virtual void on_client(ClusterClient* client) = 0;
  // The client waits for the answer as long as `patience`.
  virtual std::unique_ptr<WatchedCall> begin_call(std::string_view operation,
                                                  const std::string& arguments,
                                                  Duration patience) = 0;
  virtual void before_sleep(Duration span) = 0;
  // until_done() will repeat the last call.
  virtual void before_repeat(const std::string& last_answer) = 0;
  // serve() has sent its answer to this request.
  virtual void after_serving(const std::string& /*request*/) {}
};

}  // namespace keelson::scenarios
