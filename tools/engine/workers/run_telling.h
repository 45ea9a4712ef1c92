// RunTelling: watches a run, and then tells it to people: as text, as a page and as a trace.
#pragma once

#include <string>

#include "tools/engine/workers/job.h"
#include "tools/engine/workers/outcome.h"
#include "tools/show/timeline_builder.h"

namespace keelson::simulate {

class RunTelling {
 public:
  // The run's options refer to this object from now on.
  RunTelling(TellingOrder order, scenarios::RunOptions& options);

  // Call one of these two, once, when the run has ended. The second writes the order's files.
  show::Timeline take_timeline(const Outcome& outcome, const sim::Choices& choices);
  Telling tell(const Outcome& outcome, const sim::Choices& choices);

  std::string text_of(show::Timeline timeline, const std::string& values = {}) const;

 private:
  void add_failure(show::Timeline& timeline, const Outcome& outcome,
                   const scenarios::Failure& failure, const sim::Choices& choices) const;

  const TellingOrder order_;
  show::TimelineBuilder builder_;
  std::string trace_;
};

}  // namespace keelson::simulate
