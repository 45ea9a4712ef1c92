// Tested by tests/scenarios/programs/test_final_phase.py.
#include "scenarios/run/clients/final_steps.h"

#include <algorithm>

#include "core/runtime/env.h"

namespace keelson::programs {

namespace {

constexpr Duration kFinalStepRetry = std::chrono::milliseconds(200);

}  // namespace

void FinalSteps::take(Env& env, GeneratedWorkload::Session& session, Progress& progress) {
  while (!progress.is_done) {
    const FinalStep step = session.finish();
    if (step.trouble.empty()) {
      progress.at = context_.world.now();
      progress.is_done = step.is_last;
    } else {
      progress.trouble = step.trouble;
      env.scheduler.sleep_for(kFinalStepRetry);
    }
  }
  while (true) env.scheduler.park();  // The client's machine would end with its first fiber.
}

const FinalSteps::Progress* FinalSteps::wait(Duration within, Duration lag) {
  have_begun_ = true;
  // A session begins when its present pause is over.
  for (Progress& each : sessions_) each.at = context_.world.now() + each.client.every;
  const auto are_done = [this] { return std::ranges::all_of(sessions_, &Progress::is_done); };
  while (!are_done() && !context_.report.failed()) {
    for (const Progress& each : sessions_) {
      const Duration limit = each.trouble.may_be_lag ? std::max(within, lag) : within;
      if (!each.is_done && context_.world.now() > each.at + limit) return &each;
    }
    (void)context_.run_until(are_done, context_.world.now() + kFinalStepRetry);
  }
  return nullptr;
}

}  // namespace keelson::programs
