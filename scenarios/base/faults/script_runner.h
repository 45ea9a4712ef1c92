// ScriptRunner: carries out a script (fault_script.h), line by line. A subclass knows the system.
//
// The seed draws what a line leaves open, and moves half of the lines by up to a tenth of the time
// before them. Many seeds thus search the surroundings of one failure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/faults/fault_script.h"
#include "scenarios/base/faults/nemesis.h"
#include "scenarios/base/scenario.h"

namespace keelson::programs {

class ScriptRunner {
 public:
  // Create it when the storm begins. The references outlive it. Unless it is_done(), the world does
  // not run after it is gone.
  ScriptRunner(scenarios::RunContext& context, const std::vector<ScriptStep>& script,
               scenarios::Nemesis& nemesis, const scenarios::FaultProfile& profile,
               std::size_t nodes)
      : context_(context), script_(script), nemesis_(nemesis), profile_(profile), nodes_(nodes) {}
  virtual ~ScriptRunner() = default;

  void start() { schedule_next(); }
  // Plays the next line without waiting for its time.
  void play();
  // The same, even while the faults are suspended or over.
  void play_now();
  bool is_done() const { return struck_.size() == script_.size(); }
  // Call it when the storm is over. It warns if a line has not struck.
  void finish();

 protected:
  using Nodes = std::vector<std::size_t>;

  // Returns the machines that have this name or role now.
  virtual Nodes nodes_named(const std::string& word) const = 0;
  // It is called for each of the line's single_faults().
  virtual void strike(const scenarios::FaultAction& action) = 0;
  // Returns what a warning calls the present line.
  virtual std::string name_of_step() const;
  // Only some systems have these two kinds of faults. The first calls advance() when it strikes.
  virtual void play_aimed() {}
  // True if the present line waits for a call, which may come before any time has gone by.
  virtual bool awaits_call() const { return false; }
  virtual bool play_by_operator(std::optional<std::size_t> /*node*/) { return false; }

  const ScriptStep& step() const { return script_[struck_.size()]; }
  sim::ChoiceStream& stream();
  bool is_line_skipped();
  void advance(std::optional<std::size_t> struck);
  // It also knows the words that refer to earlier lines.
  Nodes nodes_meant_by(const std::string& word) const;
  void warn(const std::string& what);

 private:
  void schedule_next();
  void play_on_nemesis(scenarios::FaultKind kind, const Nodes& nodes);
  Nodes draw_nodes();

  scenarios::RunContext& context_;
  const std::vector<ScriptStep>& script_;
  scenarios::Nemesis& nemesis_;
  const scenarios::FaultProfile& profile_;
  const std::size_t nodes_;
  const sim::TrueTime began_ = context_.world.now();
  std::vector<std::optional<std::size_t>> struck_;  // The first machine of each line so far.
};

}  // namespace keelson::programs
