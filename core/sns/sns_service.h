// START HERE for SNS: the names of its actions, and its answers and errors in XML. The SQS listener
// parses and authenticates the requests.
#pragma once

#include "core/sqs/operations/topic_service.h"

namespace keelson::api::sns {

class SnsService : public sqs::TopicService {
 public:
  const sqs::NamedAction* find_action(std::string_view name) const override;
  HttpResponse respond(std::string_view action, const sqs::Answer& answer,
                       const std::string& request_id) const override;
  sqs::Outcome<bool> finish_publications(const sqs::Context& context) const override;
};

}  // namespace keelson::api::sns
