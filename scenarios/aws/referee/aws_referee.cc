// Tested by tests/scenarios/aws/test_referee.py.
#include "scenarios/aws/referee/aws_referee.h"

#include <deque>

#include "scenarios/aws/referee/models.h"
#include "scenarios/aws/simulated_aws.h"
#include "sim/stream_table.h"

namespace keelson::scenarios {

namespace {

constexpr int kRefereeSteps = 50;

void play_sequence(RunContext& context, Env& env) {
  constexpr decltype(&referee::make_table_model) kModels[] = {
      referee::make_table_model, referee::make_queue_model, referee::make_bucket_model,
      referee::make_table_model, referee::make_queue_model};
  sim::ChoiceStream& plan = context.choices.stream(stream_name(sim::StreamKind::referee));
  const auto make_model = sim::pick(plan, kModels);
  std::deque<referee::Client> clients;
  std::vector<std::unique_ptr<referee::Model>> models;
  models.push_back(make_model(clients.emplace_back(context, env, "us-east-1")));
  // The second region has a table or a queue of the same name.
  if (make_model != referee::make_bucket_model && plan.chance(150'000)) {
    models.push_back(make_model(clients.emplace_back(context, env, "eu-west-1")));
  }
  for (int step = 0; step < kRefereeSteps; ++step) {
    const std::size_t turn = plan.choose(models.size());
    clients[turn].begin_step();
    models[turn]->step();
  }
  const bool has_counts = make_model == referee::make_queue_model;
  env.scheduler.sleep_for(referee::kLateWithin +
                          (has_counts ? referee::kSettledWithin : Duration()));
  for (std::size_t turn = 0; turn < models.size(); ++turn) {
    clients[turn].begin_step();
    clients[turn].use_true_address();
    models[turn]->finish();
  }
}

void run_aws_referee(RunContext& context, std::set<std::string>& names) {
  const SimulatedAws aws(context,
                         {.machine = "aws",
                          .faults = aws_faults::all_fault_names(),
                          .is_calm = [] { return false; },
                          .layer = {.nodes = {}}},
                         names);
  if (context.report.failed()) return;
  bool has_ended = false;
  sim::Machine& client = context.world.add_machine("client");
  client.start([&](Env& env) {
    play_sequence(context, env);
    has_ended = true;
    (void)env.stop_requested.wait(Deadline::never());
  });
  (void)context.demand("end", "the sequence did not end", std::chrono::hours(3),
                       [&] { return has_ended; });
  end_process(client);
}

}  // namespace

Scenario aws_referee() {
  return {
      .name = "aws_referee",
      .promise = "Under all of its faults, the simulated AWS gives only answers that AWS allows.",
      .must_reach = {},
      .run = [names = std::make_shared<std::set<std::string>>()](RunContext& context) {
        run_aws_referee(context, *names);
      }};
}

}  // namespace keelson::scenarios
