// SpuriousWakeUps: ends some waits on condition variables without a signal. POSIX, C++, Rust and
// Java allow that, so a waiter must check its condition in a loop. Go and Python do not allow it.
#pragma once

#include <string>
#include <vector>

#include "scenarios/run/deployment/threads/place_scope.h"
#include "scenarios/stage/scenario.h"

namespace keelson::programs {

class SpuriousWakeUps final : public ScopedWatcher {
 public:
  // It strikes in `runs_per_million`. The context outlives this object.
  SpuriousWakeUps(scenarios::RunContext& context, PlaceScope scope, std::uint32_t runs_per_million);

  // Returns the place of each wait that it has ended, such as "take at queue.c:14".
  const std::vector<std::string>& places() const { return places_; }

  std::uint64_t round_for(const packaged::WatchedThread& thread) override;
  bool watches_file(const std::string& path) const override;
  packaged::Offsets places_in(const packaged::MappedCode& code,
                              const packaged::Offsets& running) override;
  Next on_visit(packaged::Visit& visit) override;
  bool wants_agent(const packaged::WatchedThread& /*thread*/) override { return false; }

 private:
  scenarios::RunContext& context_;
  const bool is_on_;
  std::vector<std::string> places_;
};

}  // namespace keelson::programs
