// Dice: the draws of one operation. They all follow from one choice of the run, so that shrinking
// drops a whole operation, however many draws it has.
#pragma once

#include "scenarios/node/requests/documents.h"
#include "sim/choices.h"

namespace keelson::scenarios::requests {

class Dice {
 public:
  explicit Dice(std::uint64_t seed) : choices_(seed), stream_(choices_.stream("dice")) {}

  std::size_t below(std::size_t bound) { return stream_.choose(bound); }
  bool one_in(std::size_t times) { return below(times) == 0; }
  // Returns "" if there are no texts.
  std::string among(const Texts& texts);
  // These take a list with "|" between its entries.
  std::string one_of(Text list);
  std::int64_t number(Text list);
  // Returns an entry once in so many times, and otherwise "".
  std::string maybe(std::size_t times, Text list);
  Fields tags();

 private:
  sim::Choices choices_;
  sim::ChoiceStream& stream_;
};

// A client that has drawn no tags to add removes the tag "pet".
void change_tags(Fields& tags, const Fields& drawn);

}  // namespace keelson::scenarios::requests
