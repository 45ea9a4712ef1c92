// The explanation of a run: its faults, what each did, and what the programs printed around it. The
// text and the page both begin with it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tools/show/timeline.h"

namespace keelson::show {

struct ExplainedFault {
  // explain_faults() returns those of the storm, and unannounced_faults.h has the others.
  enum class Source : std::uint8_t { timing, scenario, storm };

  std::int64_t at = 0;
  std::int64_t until = 0;            // The time of its last effect.
  std::string what;                  // "crash n1 for 1.2s".
  std::vector<std::string> effects;  // "n1: /data/log lost its name".
  std::vector<std::string> output;   // "n1 printed last before: ...", "n1 printed last after: ...".
  std::vector<std::uint32_t> machines = {};  // Those that it names, in its order.
  std::int64_t length = 0;
  std::vector<std::string> effects_on_files = {};  // They are among `effects`, too.
  Source source = Source::storm;
};

// A run with more faults than this has not been shrunk. Its text lists only the last ones.
constexpr std::size_t kFaultsExplained = 5;

// Returns all faults of the storm, by time.
std::vector<ExplainedFault> explain_faults(const Timeline& timeline);

// Returns "n1 > n2, n2 > n1", or their number if they are many.
std::string names_of_links(const Timeline& timeline, const std::vector<LinkTrouble>& links);

// Returns the faults as text, or nothing for a run without any.
std::string to_text(const std::vector<ExplainedFault>& faults);

}  // namespace keelson::show
