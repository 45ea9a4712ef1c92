// Tested by tests/tools/test_places.py.
#include "scenarios/run/deployment/threads/place_survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/run/deployment/file_name.h"
#include "sim/kernel/code/dwarf_lines.h"
#include "sim/kernel/code/go_statements.h"

namespace keelson::programs {

std::string name_of_place(const packaged::AgentPlace& place) {
  return plain_file_name(fmt::format("{}:{}", place.line.brief(), place.part));
}

std::string name_of_place(const packaged::MappedCode& code, std::uint64_t offset) {
  return fmt::format("{}+{:#x}", plain_file_name(code.path), offset);
}

std::string say_unreadable(const std::string& path) {
  return fmt::format(
      "the functions of {} cannot be read, so races there are found only near system calls", path);
}

PlaceSurvey::PlaceSurvey(PlaceScope scope, KnownPlaces& known)
    : ScopedWatcher(std::move(scope)),
      known_(known),
      delays_exits_(known.exits_early),
      hot_code_(known.starts) {}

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
  if (is_users && !code.file->is_go() && !known_.errors_of_dwarf.contains(code.path))
    known_.errors_of_dwarf[code.path] = packaged::error_of_dwarf(code.file->image());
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
  const bool starts_goroutine = packaged::is_go_statement(*visit.code.file, visit.offset);
  if (author == packaged::Author::user) {
    visit.read_counts();
    // Not every hot place can be counted. A new thread renews their credit, but a goroutine not.
    const FreshStart here{name_of_place(visit.code, visit.offset), visit.offset};
    visit.count_visits(hot_code_.add_place(here, starts_goroutine));
  }
  if (starts_goroutine) {
    const packaged::CodeFunction& function = *visit.code.file->function_at(visit.offset);
    auto& seen = known_.in_files[visit.code.file->shape()];
    std::for_each(seen.lower_bound(function.begin), seen.lower_bound(function.end),
                  [](auto& earlier) { earlier.second.starts_threads = true; });
  }
  return Next::remove;
}

void PlaceSurvey::on_counted(const packaged::WatchedThread& thread, std::uint64_t label,
                             std::uint64_t visits) {
  hot_code_.on_visits(thread, label, 1 + visits);
}

Duration PlaceSurvey::before_exit(const packaged::WatchedThread& thread, bool could_another_run) {
  if (!scope_.may_race(thread)) return {};
  known_.exits_early |= could_another_run;
  return std::chrono::milliseconds(delays_exits_ ? 10 : 0);
}

bool PlaceSurvey::wants_agent(const packaged::WatchedThread& thread) {
  const bool wants = ScopedWatcher::wants_agent(thread);
  known_.has_agent |= wants;
  return wants;
}

std::optional<Duration> PlaceSurvey::on_agent(const packaged::WatchedThread& thread,
                                              const packaged::AgentPlace& place) {
  // Java's breakpoints are slow. Its places beyond these are listed although they may never run.
  constexpr std::uint64_t kWatchedOffers = 2000;
  if (place.is_offer_of_module() || (place.is_offer && ++offers_ <= kWatchedOffers)) {
    return Duration::zero();
  }
  known_.has_shared_arrays |= place.part.ends_with("atomic");
  const std::string name = name_of_place(place);
  const auto [known, is_new] = known_.of_agents.try_emplace(name);
  if (is_new)
    count(known->second, place.line.author, place.line.file.ends_with(".py") ? thread.id : 0);
  if (is_new && !place.is_offer && place.line.author == packaged::Author::user) {
    agent_visits_[name].label = hot_code_.add_place({name}, false);
  }
  if (agent_visits_.contains(name)) count_visit(thread, agent_visits_.at(name));
  return std::nullopt;
}

// Each visit is a system call, so only one place of a loop is counted.
void PlaceSurvey::count_visit(const packaged::WatchedThread& thread, AgentVisits& place) {
  constexpr std::uint64_t kVisitsAlwaysReported = 8, kMaxCountedQuestions = 100'000;
  const std::uint64_t visits = ++place.by_process[thread.process.id];
  const bool is_alone = std::exchange(place.counted_before, counted_visits_) == counted_visits_;
  place.is_counted |= visits == kVisitsAlwaysReported && is_alone;
  if (!place.is_counted || ++counted_visits_ > kMaxCountedQuestions) return;
  hot_code_.on_visits(thread, place.label, visits);
  order_ = packaged::AgentOrder::report_each_visit;
}

void PlaceSurvey::count(KnownPlaces::Place& place, packaged::Author author, int thread) {
  constexpr std::size_t kMaxRecentPlaces = 256;
  if (author == packaged::Author::user) ++known_.of_user;
  place = {known_.count++, author};
  recent_[thread].push_back(&place);
  if (recent_[thread].size() > kMaxRecentPlaces) recent_[thread].pop_front();
}

}  // namespace keelson::programs
