// Provisions: the files that a scenario has put on one machine's disk. They come from its `files`,
// from `prepare`, and from setup: [[setup]] commands, jobs that run once, and first_ commands.
//
// Setup stands for what an operator did long ago, and never runs again. So its files are durable
// when the storm begins, rot spares them, and a replaced disk gets them again. What servers
// write during the setup, such as a table that it creates, is durable too. But that is their own
// data, which faults may damage.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "scenarios/programs/description/system.h"
#include "sim/disk/disk_image.h"
#include "sim/machine.h"

namespace keelson::programs {

class Provisions {
 public:
  // The arguments outlive this object.
  Provisions(const System& system, const Host& host, sim::Machine& machine);
  ~Provisions();
  Provisions(const Provisions&) = delete;
  Provisions& operator=(const Provisions&) = delete;

  // Call this after each boot, before a service runs.
  void on_boot();
  // Makes the program report the files that it changes.
  void watch(packaged::Program& program);
  // Makes a server report the files that it changes while `is_in_setup` returns true.
  void watch_server(packaged::Program& program, std::function<bool()> is_in_setup);
  // Call this when a watched program has ended. It adopts those files as they are now.
  void adopt_changes();
  // Syncs the files of the setup, in a new fiber of the machine. REQUIRES: the machine runs.
  void begin_sync();
  bool is_syncing() const { return is_syncing_; }

  bool has_setup_files() const { return !setup_paths_.empty(); }
  // Empty unless the storm can damage durable data.
  const sim::DiskContent& content() const { return content_; }

 private:
  void adopt(const std::string& path, const sim::DiskContent& current);
  bool is_spared(const std::string& path) const;

  const Host& host_;
  sim::Machine& machine_;
  const bool keeps_content_;
  bool has_booted_ = false;
  bool is_syncing_ = false;
  sim::DiskContent content_;
  // These paths are absolute.
  std::set<std::string> changed_paths_;  // Not adopted yet.
  std::set<std::string> setup_paths_;
  std::set<std::string> server_paths_;  // Servers have changed these during the setup.
};

}  // namespace keelson::programs
