// Losses: the data that readers may pass only on an operator's word.
//
// A lost value keeps its row (core/kv/accepted_loss.h). Where a recovery cannot even tell which
// rows there were, it leaves a gap (core/kv/gaps.h).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/kv/gaps.h"
#include "core/recovery/repairs.h"
#include "core/recovery/survey.h"

namespace keelson::recovery {

using kv::Gaps;

// Errors of the calls with a deadline: timed_out, unavailable.
class Losses {
 public:
  // The references outlive this object.
  Losses(Env& env, Repairs& repairs, kv::StateStore& state, kv::Coordinator& coordinator)
      : env_(env),
        repairs_(repairs),
        state_(state),
        coordinator_(coordinator),
        fiber_(env.scheduler) {}

  // False if no group was recovered, or all are known to be without gaps.
  bool may_have_gaps() const { return without_gaps_ != repairs_.epochs(); }
  // Returns the gaps that reach into the range.
  Result<Gaps> gaps_in(const kv::KeyRange& range, Deadline deadline);
  // Returns the error for a reader. Suspends.
  Error reached_gap(BytesView key);

  // Returns the group's gaps, also if they were accepted after this version.
  Result<Gaps> gaps_since(GroupId group, std::uint64_t version, Deadline deadline);
  // Returns what people call the content of a gap. Suspends.
  std::string name_of(const kv::KeyRange& gap);

  // Adds the values that this node cannot read.
  void add_to(NodeReport& report) const;
  // Accepts all gaps, and the lost values that the survey's nodes know of. Returns what people call
  // them, or nothing if all were accepted before. Errors: conflict (a node is too old).
  Result<std::vector<std::string>> accept(const Survey& survey, Deadline deadline);

  // False if this node's replicas are known to have no gap, and it has met no undecided value that
  // is not accepted. Suspends.
  bool awaits_acceptance(Deadline deadline);

  // Keeps problem() up to date, for as long as a replica of this node has gaps.
  void watch();
  void stop() { fiber_.stop(); }
  const std::string& problem() const { return problem_; }

 private:
  Result<Gaps> gaps_of(GroupId group, Deadline deadline);
  Result<Gaps> read_gaps(GroupId group, Deadline deadline);
  Result<void> accept_gaps(GroupId group, const Gaps& gaps, Deadline deadline);
  Result<bool> accept_values(const Survey& survey, Deadline deadline);
  std::string find_problem();

  Env& env_;
  Repairs& repairs_;
  kv::StateStore& state_;
  kv::Coordinator& coordinator_;
  std::map<GroupId, raft::Epoch> without_gaps_;  // Only a later epoch brings new ones.
  std::string problem_;
  TaskGroup fiber_;
};

}  // namespace keelson::recovery
