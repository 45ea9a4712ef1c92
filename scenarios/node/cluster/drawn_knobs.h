// DrawnKnobs: while it lives, a drawn share of the nodes' knobs is small. Each knob has a stream of
// its own, so a failure shrinks to the knobs that it needs.
#pragma once

#include <map>
#include <utility>

#include "core/runtime/knob.h"
#include "scenarios/base/scenario.h"

namespace keelson::scenarios {

class DrawnKnobs : private KnobSource {
 public:
  // If they `differ`, each process draws its own.
  DrawnKnobs(RunContext& context, bool differ);

 private:
  using Start = std::pair<std::uint32_t, std::uint64_t>;

  bool is_small(std::string_view knob) override;

  RunContext& context_;
  const bool differ_;
  const std::uint32_t per_million_;
  std::map<Start, std::map<std::string_view, bool>> drawn_;
};

}  // namespace keelson::scenarios
