// Tested by tests/scenarios/aws/test_examples.py.
#include "scenarios/aws/request_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/aws_faults/replies.h"
#include "core/base/check.h"
#include "scenarios/faults/fault_event.h"
#include "scenarios/stage/client_trace.h"
#include "scenarios/stage/printed_text.h"

namespace keelson::scenarios {

namespace {

constexpr std::size_t kRequestsExplained = 5;
constexpr std::size_t kNextRequestsShown = 2;

// Keys come from the program, and may have any bytes in them.
std::string on_one_line(const std::string& text) {
  std::string line = printable_text(text);
  std::ranges::replace(line, '\n', ' ');
  return line;
}

std::string in_seconds(sim::TrueTime time) {
  const std::int64_t milliseconds = time.ns / 1'000'000;
  return fmt::format("{}.{:03} s", milliseconds / 1000, milliseconds % 1000);
}

}  // namespace

std::string reported_name(aws_faults::Fault fault) {
  return fmt::format("aws_{}", aws_faults::name_of(fault));
}

void RequestLog::count(const aws_faults::Call& call, const std::string& suffix) {
  context_.report.reached(*names_.insert("aws: " + on_one_line(call.operation) + suffix).first);
}

void RequestLog::on_request(std::uint64_t number, const aws_faults::Call& call) {
  const std::string label = on_one_line(call.label());
  count(call, "");
  sim::Machine* const known = context_.world.find_machine(call.client);
  sim::Machine& client = known != nullptr ? *known : machine_;
  open_.emplace(number, Open{&client, trace_call(client, label, machine_.name())});
  if (context_.report.failed()) return;
  for (Struck& struck : last_struck_) {
    if (struck.client == call.client && struck.next.size() < kNextRequestsShown) {
      struck.next[number] = label;
    }
  }
}

void RequestLog::on_fault(std::uint64_t number, const aws_faults::Call& call,
                          aws_faults::Fault fault, const std::string& what) {
  const std::string name = reported_name(fault);
  const std::string text = on_one_line(call.label() + ": " + what);
  record_fault(context_.world,
               {.name = name, .request = on_one_line(call.label()), .remark = on_one_line(what)});
  context_.world.ledger().injected("aws");
  context_.world.ledger().effective("aws");
  ++context_.report.evidence().faults[name];
  count(call, fmt::format(" met {}", aws_faults::name_of(fault)));
  open_.at(number).fault = name;
  if (context_.report.failed()) return;
  ++faults_;
  const std::string kind = call.operation + " " + name;
  std::erase_if(last_struck_, [&](const Struck& each) { return each.kind == kind; });
  last_struck_.push_back(
      {number, kind, call.client,
       fmt::format("at {}, {} sent {}", in_seconds(context_.world.now()), call.client, text)});
  if (last_struck_.size() > kRequestsExplained) last_struck_.pop_front();
}

void RequestLog::on_reply(std::uint64_t number, const aws_faults::Call& call,
                          const api::HttpResponse* reply) {
  const auto found = open_.extract(number);
  CHECK(!found.empty());
  const Open open = found.mapped();
  const std::string fault = open.fault.empty() ? "" : " (" + open.fault + ")";
  if (reply == nullptr) {
    // If the machine is being stopped, the trace must not hear of the request any more.
    return context_.world.at(context_.world.now(), [open, fault] {
      trace_return(*open.client, open.event, Outcome::unknown, "no reply" + fault);
    });
  }
  const Outcome outcome = reply->status >= 500   ? Outcome::unknown
                          : reply->status >= 400 ? Outcome::fail
                                                 : Outcome::ok;
  trace_return(*open.client, open.event, outcome, std::to_string(reply->status) + fault);
  for (Struck& struck : last_struck_) {
    const auto next = struck.next.find(number);
    if (next == struck.next.end() || outcome == Outcome::ok) continue;
    next->second += fmt::format(" ({})", reply->status);
  }
  if (!aws_faults::says_unsupported(*reply)) return;
  count(call, " is not supported");
  unsupported_.insert(on_one_line(call.operation));
  context_.report.warn(fmt::format("the simulated AWS does not support {} as it was called",
                                   on_one_line(call.operation)));
}

void RequestLog::on_late_write(std::uint64_t number, const aws_faults::Call& call, int status) {
  const auto struck = std::ranges::find(last_struck_, number, &Struck::number);
  if (struck != last_struck_.end() && !context_.report.failed()) {
    struck->text +=
        fmt::format(", which was at {}, with status {}", in_seconds(context_.world.now()), status);
  }
  context_.world.trace().remark(
      fmt::format("aws: the late {} is carried out now: {}", on_one_line(call.label()), status));
}

std::string RequestLog::last_faults() const {
  std::string text;
  if (faults_ > last_struck_.size()) {
    text += fmt::format("\n    AWS: these are {} of {} faults; `shrink` finds the cause",
                        last_struck_.size(), faults_);
  }
  for (const Struck& struck : last_struck_) {
    std::string next;
    for (const auto& [number, label] : struck.next) next += (next.empty() ? "" : ", then ") + label;
    text += fmt::format("\n    AWS: {}. Next: {}", struck.text, next.empty() ? "no request" : next);
  }
  return text;
}

std::string RequestLog::missing_operations() const {
  if (unsupported_.empty()) return "";
  return fmt::format("\n    AWS: the simulation does not support {}, which may be the cause",
                     fmt::join(unsupported_, ", "));
}

}  // namespace keelson::scenarios
