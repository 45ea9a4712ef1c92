// Prediction: the answer that a request must get. A model fills it in, and changes the account.
#pragma once

#include "scenarios/node/requests/account.h"
#include "scenarios/node/tours/tour_client.h"

namespace keelson::scenarios::requests {

using tours::Request;
using tours::Service;

void add(std::vector<HttpField>& fields, Members members);
std::string get(const std::vector<HttpField>& fields, Text name);
// Returns the leaves of the body, and for S3 also the headers that say something about the data.
Fields leaves_of(const Request& request, const tours::Answer& answer);

enum class Decision : std::uint8_t { allowed, not_allowed, denied };
// `is_granted` says that an ACL allows it.
Decision decide(const Account& account, const Caller& caller, Question question,
                const Policy& of_resource, bool is_granted = false);
// Returns the condition keys that do not depend on the request or its caller.
Fields facts_of(const Account& account);

class Prediction {
 public:
  // `seen` has the leaves of the answer. It is null if the outcome is unknown.
  Prediction(Account& its_account, const Caller& its_caller, const Request& its_request,
             const Fields* seen);

  // An error is like "404 NoSuchKey". If several apply, the node may answer with any of them.
  // Both return is_refused().
  bool refuse_if(bool condition, Text error);
  bool refuse_unless_allowed(Text action, Text resource, const Policy& of_resource = {});
  bool is_refused() const { return !errors_.empty(); }
  // Adds a demand that a document cannot express.
  void demand(bool condition, Text what);

  bool has_answer() const { return seen_ != nullptr; }
  // Returns what the node is free to choose, such as an id, or "" if the answer does not have it.
  std::string chosen(Text path);
  // The same for what the answer must have.
  std::string id(Text path);
  // The request has several steps, so that it may take effect in part.
  void has_steps() { is_lost |= seen_ == nullptr; }

  std::string header(Text name) const { return get(request.headers, name); }
  // Returns how the answer differs, or "". REQUIRES: the outcome is known.
  std::string objection_to(const tours::Answer& answer) const;

  Account& account;
  const Caller& caller;
  const Request& request;
  Fields facts;  // The condition keys of the request.

  int status = 200;
  Fields headers;
  std::string body;      // An error's body is compared only if this is set.
  bool is_lost = false;  // The model cannot know what has become of the account.
  // A node that cannot read a bucket's CORS rules refuses with the headers of the last that it saw.
  bool may_lack_cors_rules = false;

 private:
  void authenticate();

  const Fields* seen_;
  Texts errors_;
  std::string unmet_;
};

}  // namespace keelson::scenarios::requests
