// Tested by tests/tools/test_fronts.py and test_explained_failure.py.
#include "tools/engine/failures/explaining.h"

#include "tools/common/shell_word.h"
#include "tools/engine/reruns/passing_run.h"
#include "tools/engine/this_program.h"

namespace keelson::simulate {

Outcome explain(WorkerPool& pool, const sim::Repro& repro, const TellingOrder& order,
                const RunTimes& times) {
  Job job = job_of_repro(repro);
  job.times = times;
  job.telling = completed_order(pool, repro, order);
  return run_one(pool, job);
}

TellingOrder completed_order(WorkerPool& pool, const sim::Repro& repro, TellingOrder order) {
  order.shrunk = repro.shrunk;
  order.comparison = compare_with_passing_run(pool, repro).value_or(show::Comparison());
  return order;
}

std::string replay_line(const std::string& program, const std::string& file) {
  return shell_word(program) + " replay " + shell_path(file) + this_program().images_flag +
         this_program().known_flag;
}

}  // namespace keelson::simulate
