// Tested by tests/tools/test_places.py.
#include "scenarios/run/deployment/threads/place_survey.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/run/deployment/file_name.h"
#include "sim/kernel/code/code_file.h"

namespace keelson::programs {

std::string name_of_place(const packaged::AgentPlace& place) {
  return plain_file_name(fmt::format("{}:{}", place.line.brief(), place.part));
}

std::string say_unreadable(const std::string& path) {
  return fmt::format(
      "the functions of {} cannot be read, so races there are found only near system calls", path);
}

PlaceSurvey::PlaceSurvey(PlaceScope scope, KnownPlaces& known)
    : ScopedWatcher(std::move(scope)), known_(known) {}

packaged::Offsets PlaceSurvey::places_in(const packaged::MappedCode& code,
                                         const packaged::Offsets& running) {
  const bool is_users = packaged::author_of_binary(code.path) == packaged::Author::user;
  if (is_users && code.file->functions().empty()) known_.unreadable_files.insert(code.path);
  const auto& seen = known_.in_files[code.file->shape()];
  packaged::Offsets offsets = functions_.places_in(code, running);
  std::erase_if(offsets, [&](std::uint64_t each) { return seen.contains(each); });
  return offsets;
}

PlaceSurvey::Next PlaceSurvey::on_visit(packaged::Visit& visit) {
  if (!functions_.on_visit(visit)) return Next::remove;
  // A later test may come here with threads. Waiting for that is too costly in a framework's code.
  const packaged::Author author = author_at(visit.code, visit.offset);
  if (!scope_.may_race(visit.thread())) {
    return author == packaged::Author::user ? Next::ration : Next::remove;
  }
  const auto [place, is_new] = known_.in_files[visit.code.file->shape()].try_emplace(visit.offset);
  if (is_new) place->second = count(author);
  return Next::remove;
}

bool PlaceSurvey::wants_agent(const packaged::WatchedThread& thread) {
  const bool wants = ScopedWatcher::wants_agent(thread);
  known_.has_agent |= wants;
  return wants;
}

std::optional<Duration> PlaceSurvey::on_agent(const packaged::WatchedThread& /*thread*/,
                                              const packaged::AgentPlace& place) {
  const auto [known, is_new] = known_.of_agents.try_emplace(name_of_place(place));
  if (is_new) known->second = count(place.line.author);
  return std::nullopt;
}

KnownPlaces::Place PlaceSurvey::count(packaged::Author author) {
  if (author == packaged::Author::user) ++known_.of_user;
  return {known_.count++, author};
}

}  // namespace keelson::programs
