// DrawnKnobs: while it lives, a drawn share of the nodes' knobs is small. Each knob has a stream of
// its own, so a failure shrinks to the knobs that it needs.
#pragma once

#include <map>
#include <utility>

#include "core/runtime/knob.h"
#include "scenarios/base/scenario.h"

namespace keelson::scenarios {

// Some limits cost a client something. A run draws them only if its demands allow for that.
struct CostlyKnobs {
  bool refusals = false;  // Beyond a knob "refusal.*", a healthy node refuses requests.
  bool losses = false;    // Beyond a knob "loss.*", a recovery also gives up readable rows.
  // A client's retry may act again, or lose its answer. Only the built-in clients know when.
  bool forgotten_retries = true;
};

class DrawnKnobs : private KnobSource {
 public:
  // If they `differ`, each process draws its own.
  DrawnKnobs(RunContext& context, bool differ, CostlyKnobs costly = {});

  // True if any process has got the small value so far.
  bool was_small(std::string_view knob) const;

 private:
  using Start = std::pair<std::uint32_t, std::uint64_t>;

  bool is_small(std::string_view knob) override;

  RunContext& context_;
  const bool differ_;
  const CostlyKnobs costly_;
  const std::uint32_t per_million_;
  std::map<Start, std::map<std::string_view, bool>> drawn_;
};

}  // namespace keelson::scenarios
