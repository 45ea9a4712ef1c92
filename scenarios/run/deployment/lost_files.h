// LostFiles: remembers what power losses have done to the files of one machine. A server that
// cannot start seldom names the file that it misses.
#pragma once

#include <map>
#include <string>

#include "scenarios/run/deployment/output/printed.h"

namespace keelson::programs {

// A disk has one tap, so this one also watches the logs.
class LostFiles final : public LogFiles {
 public:
  using LogFiles::LogFiles;

  bool watches_losses() const override { return true; }
  void on_loss(const std::string& path, const std::string& fate) override;
  void on_write(const sim::Machine& machine, const std::string& path, std::uint64_t offset,
                BytesView bytes) override;

  // Each line begins with a line end. The text is empty if nothing was lost.
  std::string as_text(const std::string& machine) const;

 private:
  struct Loss {
    std::string fate;
    bool is_rewritten = false;
  };
  std::map<std::string, Loss> losses_;  // By absolute path.
};

}  // namespace keelson::programs
