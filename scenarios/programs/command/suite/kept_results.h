// KeptResults: makes a run without faults once for all workers, and for later calls of the tester.
// It watches which paths of this computer the run uses. The result holds until one of them changes.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "scenarios/programs/command/baseline.h"

namespace keelson::programs {

class KeptResults final : public packaged::Observer {
 public:
  // `state` is that in which the run begins.
  CommandBaseline baseline(const CommandState& state, const std::function<CommandBaseline()>& make);
  Survey survey(const CommandState& state, const std::function<Survey()>& make);

  void on_host_file(const std::string& path, std::int64_t written_at) override;
  void on_host_path(const std::string& path, bool is_listed) override;

  std::shared_ptr<scenarios::BaselineStore> store;  // Without one, nothing is kept.
  CommandDate date;

 private:
  template <typename Value>
  Value share(const CommandState& state, const std::function<Value()>& make);

  bool is_watching_ = false;
  std::map<std::string, std::uint64_t> stamps_;  // The key of a listing ends with "/.".
  // The first result is the baseline of the whole command, on which all later ones depend.
  std::string digest_of_first_;
};

}  // namespace keelson::programs
