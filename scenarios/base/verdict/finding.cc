// Tested by tests/tools/simulate/verdict_test.cc.
#include "scenarios/base/verdict/finding.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/base/bytes.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/request_record.h"

namespace keelson::scenarios {

Finding::Finding(std::string_view promise, std::string_view kind, std::string words,
                 FailureFacts its_facts, Signs its_signs)
    : Failure{std::string(promise),
              "",
              fmt::format("{}/{}", promise, kind),
              {},
              std::move(its_facts)},
      signs(std::move(its_signs)) {
  add_to_message(*this, std::move(words));
}

std::string Finding::where() const {
  if (origin == Origin::baseline) return "the baseline";
  if (origin == Origin::calibration) return "the calibration";
  return fmt::format("{}seed {}", origin == Origin::extra_run ? "the extra " : "", seed);
}

Failure Finding::with_suspects() const {
  Failure failure = *this;
  for (const std::string& line : diagnosis.suspects)
    add_to_message(failure, RequestRecord::kLineStart + line);
  return failure;
}

std::string Finding::identity() const {
  std::vector<int> numbers = {static_cast<int>(origin), static_cast<int>(decision.rule),
                              fails_anyway};
  for (const Sign sign : signs) numbers.push_back(static_cast<int>(sign));
  return fmt::format("{:016x}", hash64(fmt::format("{}\n{}\n{} {} {} {} {}", scenario, fingerprint,
                                                   numbers, facts.causes, need, decision.entries,
                                                   is_excused() ? "" : symptom)));
}

void make_printable(Failure& failure) {
  failure.message = printable_text(failure.message);
  failure.fingerprint = printable_text(failure.fingerprint);
  failure.facts.clean(printable_text);
  std::ranges::replace(failure.fingerprint, '\n', ' ');
}

}  // namespace keelson::scenarios
