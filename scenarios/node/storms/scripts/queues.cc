// SQS's queues, and the topics that feed them.
#include "scenarios/node/storms/scripts/rows.h"
#include "scenarios/node/workloads/operation_paths.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

Paths queue_paths(const Paths& own) {
  return together(
      {"sqs: a message was received again", "sqs: others received while a message was hidden",
       "sqs: a receipt deleted its message", "sqs: a message went to the dead letters",
       "sqs: a batch with an invalid entry was refused",
       "sqs: a receive that waits was answered in a cluster at rest",
       "sqs: a send of unknown outcome was answered through another node"},
      own);
}

}  // namespace

ScenarioRows queues_rows() {
  // clang-format off
  return {
    // A message stays hidden for a second at least, so the storms of queues are long.
    {.name = "sqs_standard",
     .promise = "An acknowledged message is delivered until its latest receipt deletes it, is not "
                "delivered while it is hidden, and becomes a dead letter after as many receives as "
                "the queue allows.",
     .paths = queue_paths({"sqs: a message was received after its delay",
                           "sqs: an older receipt deleted nothing"}),
     .options = beside_workload({.safety_span = 6s}),
     .parts = {{"sqs_standard"}}},
    {.name = "sqs_fifo",
     .promise = "A group's messages come in their order, one batch at a time, and each once, "
                "however often it is sent.",
     .paths = queue_paths({"sqs: a late receipt was refused",
                           "sqs: a message followed another of its group",
                           "sqs: an empty receive was checked for misses",
                           "sqs: what was acknowledged was sent again and known",
                           "sqs: a receive was tried again under its attempt's id"}),
     .options = beside_workload({.safety_span = 6s}),
     .parts = {{"sqs_fifo"}}},
    {.name = "topics",
     .promise = "A published message reaches all queues of its topic or none, each once, and those "
                "of a FIFO topic in order.",
     .paths = {"topics: a message reached both queues",
               "topics: a publish of unknown outcome arrived",
               "topics: a FIFO message was published again",
               "storm: a batch was held after its read"},
     .options = beside_workload(),
     .parts = {{"topics"}}},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts
