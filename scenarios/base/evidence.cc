#include "scenarios/base/evidence.h"

namespace keelson::scenarios {

void Evidence::add(const Evidence& other) {
  is_counted = is_counted || other.is_counted;
  operations += other.operations;
  health_checks += other.health_checks;
  for (Counts Evidence::*const counts :
       {&Evidence::faults, &Evidence::promises, &Evidence::accepted, &Evidence::warnings}) {
    for (const auto& [name, count] : other.*counts) (this->*counts)[name] += count;
  }
}

}  // namespace keelson::scenarios
