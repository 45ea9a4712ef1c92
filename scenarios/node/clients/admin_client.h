// A client of the admin API for fibers of simulated client machines: it logs in, and sends what was
// not answered again, under the same token, to another node each time.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/runtime/env.h"
#include "scenarios/base/history.h"
#include "scenarios/programs/protocols/http/http_client.h"
#include "sim/choices.h"
#include "sim/machine.h"

namespace keelson::scenarios {

// The cookies of somebody who has logged in, and what a page repeats of them.
struct AdminSession {
  std::string who;
  std::string token;
  std::string csrf;
  std::string csrf_cookie = {};  // Where it is another one than a page would repeat.
};

struct AdminRequest {
  std::string method = "GET";
  std::string endpoint;  // Behind "/admin/api/v1/".
  Bytes body = {};
  std::string token = {};   // Idempotency-Key.
  std::string bearer = {};  // The admin token, in the place of a session.
};

// One request to one node, and its answer as the client's machine saw it.
struct AdminSending {
  std::size_t node = 0;
  std::string what;  // "POST s3/buckets"
  // Which life of each node's process it was at the start, by node, from 0.
  std::vector<std::uint64_t> incarnations;
  sim::TrueTime start;
  sim::TrueTime end;
  int status = 0;  // 0: there was no answer.
  std::string request_id = {};
  bool was_replayed = false;
  Bytes body = {};
  bool may_have_happened = false;
  std::string violation = {};  // What is wrong with the answer itself.

  // Whether the node had nothing against the caller.
  bool was_admitted() const {
    return status != 0 && status != 401 && status != 403 && status != 429 && status != 503;
  }
};

struct AdminAnswer {
  Outcome outcome = Outcome::unknown;  // ok: the last sending says what came of it.
  std::vector<AdminSending> sendings;  // The latest is last; never empty.

  int status() const { return outcome == Outcome::ok ? sendings.back().status : 0; }
  const Bytes& body() const { return sendings.back().body; }
};

class AdminClient {
 public:
  // The references outlive it. Sometimes, as `chance` has it, an answer is not waited for.
  AdminClient(Env& env, sim::Machine& machine, sim::ChoiceStream& chance, std::size_t nodes);

  AdminSending send(std::size_t node, const AdminRequest& request, const AdminSession& session);
  // Through one node after the other, until somebody knows what came of it.
  AdminAnswer ask(AdminRequest request, const AdminSession& session, Duration patience);

  // Nobody if no node lets them in now; what they were answered is added to `sendings`.
  AdminSession log_in(const std::string& who, std::vector<AdminSending>& sendings);

  std::size_t any_node() { return 1 + chance_.choose(nodes_); }
  std::string new_token();

 private:
  AdminSending begin(std::size_t node, std::string what);

  Env& env_;
  sim::Machine& machine_;
  sim::ChoiceStream& chance_;
  const std::size_t nodes_;
  std::size_t node_ = 1;
  std::map<std::size_t, std::unique_ptr<HttpClient>> connections_;
};

}  // namespace keelson::scenarios
