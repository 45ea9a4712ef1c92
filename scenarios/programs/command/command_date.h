// CommandDate: the date on which the runs of a tested command begin.
//
// `make` trusts the times of files, and a certificate is valid only for a while after it was made.
// So runs begin at the first midnight after the newest file that the baseline has come across. The
// computer's own date would give a seed another run each day.
#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <string>

#include "sim/kernel/observer.h"

namespace keelson::programs {

class CommandDate final : public packaged::Observer {
 public:
  CommandDate();

  void on_host_file(const std::string& path, std::int64_t written_at) override;

  bool has_met_future_file() const { return needed_ > date_; }
  bool has_met_certificate() const { return has_met_certificate_; }
  const std::set<std::string>& files() const { return files_; }
  // Moves the date past all files so far.
  void advance() { date_ = needed_; }

  std::int64_t epoch_ms() const;
  std::string text() const;  // "2026-01-01".

 private:
  std::chrono::days date_;  // Both count from 1970.
  std::chrono::days needed_;
  bool has_met_certificate_ = false;
  std::set<std::string> files_;
};

}  // namespace keelson::programs
