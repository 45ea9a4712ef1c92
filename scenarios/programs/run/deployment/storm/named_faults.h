// NamedFaults: makes each fault that a file names strike in nearly every run.
//
// A seed turns only some kinds of fault on, and some seeds are calm. That suits the default list,
// but a user who names a fault wants to see it. So a named fault that has not struck yet gets more
// and more likely as the storm goes on. The choice 0 is still no fault, so shrinking can remove it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "scenarios/base/faults/nemesis.h"

namespace keelson::programs {

class NamedFaults {
 public:
  struct Fault {
    std::string name;
    std::function<std::uint64_t()> count;  // How often it has struck, by whichever draw.
    std::function<void(sim::ChoiceStream& stream)> strike;
  };

  // The arguments outlive this object, and the world does not run after it is gone.
  NamedFaults(sim::World& world, const scenarios::Nemesis& nemesis)
      : world_(world), nemesis_(nemesis) {}

  // REQUIRES: nothing is scheduled yet.
  void add(Fault fault) { faults_.push_back(std::move(fault)); }
  std::size_t size() const { return faults_.size(); }
  // Makes each fault strike within `span` from now.
  void schedule(Duration span);

 private:
  void try_step(const Fault& fault, std::uint64_t count_before, std::int64_t step, Duration length);

  sim::World& world_;
  const scenarios::Nemesis& nemesis_;
  std::vector<Fault> faults_;
  std::int64_t rounds_ = 0;
};

}  // namespace keelson::programs
