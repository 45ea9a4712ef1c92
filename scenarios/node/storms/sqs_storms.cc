#include "scenarios/node/storms/sqs_storms.h"

#include "scenarios/node/storms/parts/draft.h"

namespace keelson::scenarios {

namespace {

void run_queue(RunContext& context, std::string_view part) {
  StormOptions options = beside_workload();
  options.safety_span = std::chrono::seconds(6);  // Visibility is a second at least.
  run_preset(context, options, {{part}});
}

void run_topics(RunContext& context) {
  run_preset(context, beside_workload(), {{"topics"}});
}

}  // namespace

std::vector<Scenario> sqs_storms() {
  constexpr const char* kAgain = "sqs: a message was received again";
  constexpr const char* kKept = "sqs: others received while a message was hidden";
  constexpr const char* kDeleted = "sqs: a receipt deleted its message";
  constexpr const char* kDead = "sqs: a message went to the dead letters";
  constexpr const char* kInvalid = "sqs: a batch with an invalid entry was refused";
  constexpr const char* kWaited = "sqs: a receive that waits was answered in a cluster at rest";
  constexpr const char* kRepeated =
      "sqs: a send of unknown outcome was answered through another node";
  return {
      {.name = "sqs_standard",
       .promise = "An acknowledged message is delivered until its latest receipt deletes it, is "
                  "not delivered while it is hidden, and becomes a dead letter after as many "
                  "receives as the queue allows.",
       .must_reach = {kAgain, kKept, kDeleted, kDead, kRepeated, kWaited, kInvalid,
                      "sqs: a message was received after its delay",
                      "sqs: an older receipt deleted nothing"},
       .run = [](RunContext& context) { run_queue(context, "sqs_standard"); }},
      {.name = "sqs_fifo",
       .promise = "A group's messages come in their order, one batch at a time, and each once, "
                  "however often it is sent.",
       .must_reach = {kAgain, kKept, kDeleted, kDead, "sqs: a late receipt was refused",
                      "sqs: a message followed another of its group", kRepeated, kWaited, kInvalid,
                      "sqs: what was acknowledged was sent again and known",
                      "sqs: a receive was tried again under its attempt's id"},
       .run = [](RunContext& context) { run_queue(context, "sqs_fifo"); }},
      {.name = "topics",
       .promise = "A published message reaches all queues of its topic or none, each once, and "
                  "those of a FIFO topic in order.",
       .must_reach = {"topics: a message reached both queues",
                      "topics: a publish of unknown outcome arrived",
                      "topics: a FIFO message was published again",
                      "storm: a batch was held after its read"},
       .run = run_topics},
  };
}

}  // namespace keelson::scenarios
