// PlaceScope: which threads a search for races is about.
#pragma once

#include <functional>
#include <string>

#include "sim/kernel/code/authors.h"
#include "sim/kernel/places.h"

namespace keelson::programs {

struct PlaceScope {
  using Test = std::function<bool(const packaged::WatchedThread&)>;
  Test is_subject;  // It belongs to the program under test.
  Test may_race;    // It does, and faults may strike it now, and it has a rival.
};

// A watcher of the code that such threads run, other than that of runtimes.
class ScopedWatcher : public packaged::PlaceWatcher {
 public:
  explicit ScopedWatcher(PlaceScope scope) : scope_(std::move(scope)) {}

  std::uint64_t round_for(const packaged::WatchedThread& thread) override {
    return scope_.may_race(thread) ? 1 : 0;
  }
  bool watches_file(const std::string& path) const override {
    return packaged::author_of_binary(path) != packaged::Author::runtime;
  }
  bool wants_agent(const packaged::WatchedThread& thread) override {
    return scope_.is_subject(thread);
  }

 protected:
  const PlaceScope scope_;
};

}  // namespace keelson::programs
