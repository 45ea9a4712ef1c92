// OneCore: the simulator and its programs take turns, so they are fastest on one core of the
// processor. Each simulator of this computer claims another one.
#pragma once

namespace keelson::packaged {

// Holds a core while it exists, unless all are claimed. All holders in a process share theirs.
class OneCore {
 public:
  OneCore();
  ~OneCore();
  OneCore(const OneCore&) = delete;
  OneCore& operator=(const OneCore&) = delete;
};

}  // namespace keelson::packaged
