// The SQS listener also serves topics. core/sns builds on this folder and implements this
// interface.
#pragma once

#include <string>
#include <string_view>

#include "core/http/http.h"
#include "core/sqs/operations/actions.h"

namespace keelson::api::sqs {

class TopicService {
 public:
  virtual ~TopicService() = default;

  // Returns null if there is no such action.
  virtual const NamedAction* find_action(std::string_view name) const = 0;
  // Writes a result or a refusal in the format of SNS.
  virtual HttpResponse respond(std::string_view action, const Answer& answer,
                               const std::string& request_id) const = 0;
  // Completes the publications that their nodes left half delivered. Returns false if some may
  // still be under way. Suspends. Errors: those of the store.
  virtual Outcome<bool> finish_publications(const Context& context) const = 0;
};

}  // namespace keelson::api::sqs
