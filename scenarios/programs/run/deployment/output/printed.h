// Printed: what programs write to standard output, standard error and log files, line by line. Some
// texts must not be there.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "scenarios/base/failure.h"
#include "scenarios/base/scenario.h"
#include "scenarios/programs/description/system.h"
#include "sim/disk/sim_disk.h"

namespace keelson::programs {

// Finds the reports of sanitizers and of Go's race detector in the lines that a program prints.

struct SanitizerReport {
  std::string summary;  // Such as "AddressSanitizer: heap-use-after-free server.c:41 in reply".
  std::string text;     // Has its lines with their stacks, each after a line end and an indent.
};

class SanitizerReader {
 public:
  // Returns the report that this line completes.
  std::optional<SanitizerReport> add(const std::string& printed);
  // Returns the report that was cut off, if there is one.
  std::optional<SanitizerReport> end();

 private:
  std::vector<std::string> lines_;  // Empty outside a report.
};

// A program's standard output and standard error.
class Printed {
 public:
  // The arguments outlive this object.
  Printed(scenarios::RunContext& context, const System& system, const std::string& host)
      : context_(context), system_(system), host_(host) {}

  // `source` tells apart what is written at the same time, as lines are put together: 1 is standard
  // output.
  void take(const std::string& source, BytesView octets);
  // The last line, also an unfinished one.
  std::string end();
  // Returns the lines that were printed in the last `span`, up to a few hundred.
  std::string within(Duration span) const;
  // Drops the finished lines, so that they are not taken for the reason of a later failure.
  void forget() { recent_.clear(); }
  // Returns the time of the last report of a sanitizer.
  std::optional<sim::TrueTime> sanitizer_reported_at() const { return sanitizer_reported_at_; }

 private:
  void judge(const std::string& line);
  void fail_by(const std::optional<SanitizerReport>& report);

  scenarios::RunContext& context_;
  const System& system_;
  const std::string& host_;
  struct Line {
    std::string text;
    sim::TrueTime at;  // When its last byte was written.
  };
  // Returns the finished and the unfinished lines, in the order of their last bytes.
  std::vector<const Line*> in_order() const;

  std::map<std::string, Line> lines_;                  // Unfinished ones, by source.
  std::deque<Line> recent_;                            // Finished ones that are not empty.
  std::map<std::string, SanitizerReader> sanitizers_;  // By source.
  std::optional<sim::TrueTime> sanitizer_reported_at_;
};

// The log files of a machine, as they are written.
class LogFiles : public sim::DiskTap {
 public:
  // As of Printed.
  LogFiles(scenarios::RunContext& context, const System& system, const std::string& host)
      : system_(system), printed_(context, system, host) {}

  // How many syncs of files there were.
  std::uint64_t syncs() const { return syncs_; }

  void on_write(const sim::Machine&, const std::string& path, std::uint64_t,
                BytesView bytes) override;
  void on_truncate(const sim::Machine&, const std::string&, std::uint64_t) override {}
  void on_synced(const sim::Machine&, const std::string&) override { ++syncs_; }
  void on_power_loss(const sim::Machine&) override {}

 private:
  const System& system_;
  Printed printed_;
  std::uint64_t syncs_ = 0;
};

// LastLines: the end of a program's output, for the report of a failed start.
class LastLines {
 public:
  void add(std::string_view output);
  // Returns the last twenty lines below a heading that names the program. Each line begins with a
  // line break and an indent. Empty if nothing was printed.
  std::string show(const std::string& program) const;
  // The same with at most `count` lines.
  std::string show(const std::string& program, std::size_t count) const;
  // Returns the same lines as a value.
  scenarios::Quote quote(const std::string& program, std::size_t count = kShownLines) const;
  // Returns the last line that is not empty.
  std::string last() const;

 private:
  static constexpr std::size_t kShownLines = 20;

  std::string output_;  // Only its end is kept.
};

// Returns what the `output` of a failed command on a machine says, with its last lines.
scenarios::FailureFacts facts_of_command(const std::string& name, const std::string& machine,
                                         std::string_view output);

}  // namespace keelson::programs
