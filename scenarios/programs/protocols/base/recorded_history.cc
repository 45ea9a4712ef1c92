// Tested by tests/scenarios/programs/test_generated_workloads.py.
#include "scenarios/programs/protocols/base/recorded_history.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "core/base/number.h"
#include "scenarios/base/checker/history_checker.h"
#include "scenarios/base/client_trace.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/unchecked.h"
#include "scenarios/programs/protocols/base/wire.h"

namespace keelson::programs {

RecordedHistory::Invocation RecordedHistory::invoke(std::size_t session, const std::string& server,
                                                    const std::string& op,
                                                    const boost::json::value& value) {
  // Each session counts as a node, so that only its last read of a set is final.
  lines_.push_back(
      fmt::format(R"({{"event":"invoke","process":{0},"node":{0},"op":"{1}","value":{2}}})",
                  session, op, boost::json::serialize(value)));
  setting_.context.report.count("operations checked");
  const std::string what = value.is_null() ? op : op + " " + checker::short_text_of(value);
  return {.session = session,
          .traced = setting_.trace_request(what, server),
          .number = operations_.invoke(lines_.size(), setting_.context.world.now(),
                                       scenarios::host_of(server), what)};
}

void RecordedHistory::complete(const Invocation& invocation, checker::Outcome outcome,
                               const boost::json::value& value, const std::string& trouble) {
  const bool is_ok = outcome == checker::Outcome::ok;
  const bool has_failed = outcome == checker::Outcome::fail;
  lines_.push_back(fmt::format(R"({{"event":"{}","process":{},"value":{}}})",
                               is_ok        ? "ok"
                               : has_failed ? "fail"
                                            : "unknown",
                               invocation.session, boost::json::serialize(value)));
  operations_.complete(invocation.number, lines_.size(), setting_.context.world.now(), outcome,
                       checker::short_text_of(value));
  // Explanations name transactions after their lines.
  scenarios::trace_return(
      setting_.machine, invocation.traced,
      is_ok        ? scenarios::Outcome::ok
      : has_failed ? scenarios::Outcome::fail
                   : scenarios::Outcome::unknown,
      fmt::format("line {}: {}", lines_.size(), is_ok ? checker::short_text_of(value) : trouble));
}

void RecordedHistory::note_write(const Invocation& invocation) const {
  const auto write = operations_.describe(invocation.number);
  if (setting_.on_write) setting_.on_write(write.server, write.called);
}

void RecordedHistory::check(bool is_final) {
  if (!is_final && lines_.size() <= checked_lines_ + checked_lines_ / 4) return;
  checked_lines_ = lines_.size();
  checker::HistoryChecker history(operations_.telling_times(options_));
  for (const std::string& line : lines_) CHECK(history.add_line(line).has_value());
  const checker::Conclusion conclusion = history.check();
  const std::string& name = setting_.client.host.name;
  if (is_final && conclusion.kind == checker::Conclusion::Kind::unknown) {
    setting_.context.world.trace().remark(
        fmt::format("history of {}: {}", name, conclusion.summary));
    note_undecided_history(setting_.context.report, name);
  }
  if (conclusion.kind != checker::Conclusion::Kind::invalid) return;
  scenarios::fail_with_contradiction(
      setting_.context, scenarios::promise::kHistory, name,
      fmt::format("the history of {} is {}", name, checker::describe(conclusion)),
      conclusion.anomalies.empty() ? scenarios::Contradiction()
                                   : operations_.named_in(conclusion.anomalies.front()));
}

boost::json::value element_of(std::string_view text) {
  if (const auto number = parse_number<std::int64_t>(text)) return *number;
  return boost::json::string(printable(text));
}

}  // namespace keelson::programs
