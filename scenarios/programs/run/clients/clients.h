// Clients: the clients of a system. They ask again and again, and check what they are told.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/runtime/env.h"
#include "scenarios/base/contradiction.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/protocols/base/generated_workload.h"
#include "scenarios/programs/protocols/base/wire.h"
#include "scenarios/programs/protocols/http/http_client.h"
#include "scenarios/programs/run/deployment/runner.h"

namespace keelson::programs {

// RequestClient: sends a client's request, and says what is wrong with the reply.
class RequestClient {
 public:
  // The arguments outlive this object.
  RequestClient(Env& env, const Request& request);

  // Suspends, for two seconds at most. Returns why there is no such reply as is expected; empty:
  // there is one. The connection is kept for the next request.
  Trouble ask();
  // The reply to the last request, as far as it came.
  const std::string& reply() const { return reply_; }
  // True if it was whole and had no status of an error, but lacks what is expected.
  bool is_reply_wrong() const { return is_reply_wrong_; }
  // True for an HTTP reply that ends with its connection. If it is cut short, it still seems whole.
  bool lacks_length() const { return lacks_length_; }
  // Its HTTP headers.
  const std::vector<scenarios::HttpField>& headers() const { return headers_; }

 private:
  Trouble ask_http(Deadline deadline);
  std::string ask_tcp(Deadline deadline);
  std::string exchange(Deadline deadline);

  Env& env_;
  const Request& request_;
  Wire wire_;
  scenarios::HttpClient http_;
  std::string reply_;
  bool is_reply_wrong_ = false;
  bool lacks_length_ = false;
  std::vector<scenarios::HttpField> headers_;
};

// FinalSteps: lets the sessions of generated workloads finish, after their final reads. The time
// limit holds for each step, so a slow server is not blamed for the number of keys.
class FinalSteps {
 public:
  struct Progress {
    const Client& client;
    sim::TrueTime at = {};  // When the session's last step succeeded.
    Trouble trouble = "no reply came";
    bool is_done = false;
    std::string server = {};  // The machine that it asks first.
  };

  // The arguments outlive this object.
  explicit FinalSteps(scenarios::RunContext& context) : context_(context) {}
  Progress& add_session(const Client& client) { return sessions_.emplace_back(Progress{client}); }

  bool have_begun() const { return have_begun_; }
  // Takes the steps of a session on its fiber, and never returns.
  void take(Env& env, GeneratedWorkload::Session& session, Progress& progress);

  // Lets the world run. Returns a session that is stuck, or null. A replica may lag for `lag`.
  const Progress* wait(Duration within, Duration lag);

 private:
  scenarios::RunContext& context_;
  std::deque<Progress> sessions_;  // Fibers refer to the elements.
  bool have_begun_ = false;
};

class LeaderPromise;

class Clients {
 public:
  // The arguments outlive this object.
  Clients(scenarios::RunContext& context, const System& system, Runner& runner)
      : context_(context), system_(system), runner_(runner) {}

  // Call it before start().
  void tell_writes_to(OnWrite on_write) { on_write_ = std::move(on_write); }
  // Begins to ask. `machines` are by client.
  void start(const std::vector<sim::Machine*>& machines);

  // A client that was not answered: its name and what happened, in words.
  struct Unanswered {
    std::string client;
    std::string message;
    std::string server = {};  // The machine that it asks first, if that is known.
    std::string said = {};    // The last reply, or the last line of its command.
  };
  // Lets the world go on until each client has asked anew and was answered as it expects. Nothing:
  // they were, or the run has failed otherwise.
  std::optional<Unanswered> wait_for_answers(Duration within);

  // The storm is over: commands begin anew, as one that waits for a reply which was lost may wait
  // for ever, and stores are looked at as a whole.
  void begin_last_look();
  // After the last look, lets the stores read their cold keys and write again.
  std::optional<Unanswered> finish(Duration within);
  // Fails the run if what stores have answered so far cannot be true.
  void check();

  // Makes many writes at once, at this machine if a client knows it. They end with the storm.
  void begin_burst(const std::string& machine, std::size_t writes);
  bool is_bursting() const { return burst_writers_ > 0; }
  // Returns how much longer than usual a replica may need for the writes of all bursts.
  Duration aftermath() const;
  bool can_read_all() const;
  // Lets the world run until all keys were read again at each server but `away`. Returns false if
  // that takes longer than `within`.
  bool read_all(const std::string& away, Duration within);

 private:
  // A client whose keys can be read again and again.
  struct KeyedStore {
    const StoreRequests& requests;
    sim::Machine& machine;
    GeneratedWorkload& workload;
  };

  // A reply that was as expected.
  struct GoodReply {
    const Client* client;
    sim::TrueTime begin;  // Of the request.
    sim::TrueTime end;
  };

  // What a session of a client has been told.
  struct Dialogue {
    const Client& client;
    std::optional<sim::TrueTime> answered = {};  // When the last good answer's request began.
    Trouble trouble = "nothing was asked";       // With the last request.
    std::optional<std::int64_t> number = {};     // In the last reply.
    GoodReply numbered = {};                     // That reply.
    bool has_warned = false;
    std::string server = {};      // It is as in Unanswered.
    std::string good_reply = {};  // The last one that was as expected.
  };

  // Asks once; returns why the answer was not as expected.
  using Ask = std::function<Trouble()>;
  void converse(Env& env, Dialogue& dialogue, const Ask& ask);
  void start_sessions(sim::Machine& machine, const Client& client, GeneratedWorkload& workload);
  Trouble request(RequestClient& requester, Dialogue& dialogue);
  // It may ask once more, and so suspend.
  void note_wrong_reply(Dialogue& dialogue, RequestClient& requester);
  // Tells the client's group how the request from `begin` has ended, and pauses.
  void report_to_group(Env& env, const Dialogue& dialogue, sim::TrueTime begin);
  // `words` say what the server did: "answered 7".
  static scenarios::ContradictingOperation labelled(const GoodReply& reply, std::string_view words);
  // Whether the client, or another one in its place, was answered since then.
  bool is_answered(const Dialogue& dialogue, sim::TrueTime since) const;
  Trouble command(Env& env, sim::Machine& machine, Dialogue& dialogue);

  scenarios::RunContext& context_;
  const System& system_;
  Runner& runner_;
  std::vector<sim::Machine*> machines_;
  // Fibers refer to them.
  std::deque<Dialogue> dialogues_;
  std::vector<std::unique_ptr<GeneratedWorkload>> workloads_;
  std::map<std::string, std::shared_ptr<LeaderPromise>> groups_;  // By Request::only_one.
  bool is_last_look_ = false;
  FinalSteps final_steps_{context_};
  OnWrite on_write_;
  std::vector<KeyedStore> keyed_stores_;
  std::size_t burst_writers_ = 0;
  std::int64_t burst_writes_ = 0;
};

}  // namespace keelson::programs
