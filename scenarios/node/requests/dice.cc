// Tested by tests/scenarios/node/requests/requests_test.cc.
#include "scenarios/node/requests/dice.h"

namespace keelson::scenarios::requests {

std::string Dice::among(const Texts& texts) {
  return texts.empty() ? "" : texts[below(texts.size())];
}

std::string Dice::one_of(Text list) {
  return among(entries_of(list));
}

std::int64_t Dice::number(Text list) {
  return std::stoll(one_of(list));
}

std::string Dice::maybe(std::size_t times, Text list) {
  return one_in(times) ? one_of(list) : "";
}

Fields Dice::tags() {
  return fields({{"age", maybe(3, "3|cat")}, {"pet", one_of("cat|cat|dog|")}});
}

void change_tags(Fields& tags, const Fields& drawn) {
  tags = with_changes(tags, drawn);
  if (drawn.empty()) tags.erase("pet");
}

}  // namespace keelson::scenarios::requests
