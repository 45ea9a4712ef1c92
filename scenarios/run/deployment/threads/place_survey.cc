// Tested by tests/tools/test_places.py.
#include "scenarios/run/deployment/threads/place_survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/run/deployment/file_name.h"
#include "sim/kernel/code/go_statements.h"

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

// A thread that was alone meanwhile has finished one test, and starts the threads of the next.
std::uint64_t PlaceSurvey::round_for(const packaged::WatchedThread& thread) {
  const std::size_t before = std::exchange(threads_[thread.process.id], thread.threads_of_process);
  if (thread.threads_of_process > before) {
    for (KnownPlaces::Place* const place : std::exchange(recent_[thread.id], {})) {
      place->starts_threads = before > 1;
    }
  }
  return ScopedWatcher::round_for(thread);
}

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
  if (!is_new) return Next::remove;
  // The threads of Go have nothing to do with its goroutines.
  count(place->second, author, visit.code.file->is_go() ? 0 : visit.thread().id);
  if (packaged::is_go_statement(*visit.code.file, visit.offset)) {
    const packaged::CodeFunction& function = *visit.code.file->function_at(visit.offset);
    auto& seen = known_.in_files[visit.code.file->shape()];
    std::for_each(seen.lower_bound(function.begin), seen.lower_bound(function.end),
                  [](auto& earlier) { earlier.second.starts_threads = true; });
  }
  return Next::remove;
}

bool PlaceSurvey::wants_agent(const packaged::WatchedThread& thread) {
  const bool wants = ScopedWatcher::wants_agent(thread);
  known_.has_agent |= wants;
  return wants;
}

std::optional<Duration> PlaceSurvey::on_agent(const packaged::WatchedThread& thread,
                                              const packaged::AgentPlace& place) {
  known_.has_shared_arrays |= place.part.ends_with("atomic");
  const auto [known, is_new] = known_.of_agents.try_emplace(name_of_place(place));
  if (is_new)
    count(known->second, place.line.author, place.line.file.ends_with(".py") ? thread.id : 0);
  return std::nullopt;
}

void PlaceSurvey::count(KnownPlaces::Place& place, packaged::Author author, int thread) {
  constexpr std::size_t kMaxRecentPlaces = 256;
  if (author == packaged::Author::user) ++known_.of_user;
  place = {known_.count++, author};
  recent_[thread].push_back(&place);
  if (recent_[thread].size() > kMaxRecentPlaces) recent_[thread].pop_front();
}

}  // namespace keelson::programs
