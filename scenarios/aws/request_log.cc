// Tested by tests/scenarios/aws/test_verdict.py.
#include "scenarios/aws/request_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <utility>

#include "core/aws_faults/replies.h"
#include "core/base/check.h"
#include "scenarios/base/client_trace.h"
#include "scenarios/base/contradiction.h"
#include "scenarios/base/faults/fault_event.h"
#include "scenarios/base/printed_text.h"

namespace keelson::scenarios {

namespace {

constexpr std::size_t kRequestsExplained = 5;
constexpr std::size_t kNextRequestsShown = 2;
// Two right clocks can differ by a millisecond, because they round.
constexpr std::int64_t kLeastClockErrorMs = 2;

// Keys come from the program, and may have any bytes in them.
std::string on_one_line(const std::string& text) {
  std::string line = printable_text(text);
  std::ranges::replace(line, '\n', ' ');
  return line;
}

std::uint64_t hash_of_request(const aws_faults::Call& call) {
  return hash64(call.client + call.label() + call.http.query, hash64(call.http.body));
}

// Returns what follows the operation in "It fails when PutItem ...".
std::string effect_of(aws_faults::Fault fault, const api::HttpResponse* reply) {
  using aws_faults::Fault;
  switch (fault) {
    case Fault::refused:
      if (reply == nullptr || reply->status < 500) return "is throttled";
      return fmt::format("is refused with {}", reply->status);
    case Fault::outage:
      return "meets an outage";
    case Fault::unconfirmed:
      return reply != nullptr ? "succeeds but answers 500" : "succeeds but does not answer";
    case Fault::late:
      return "takes effect after its connection was reset";
    case Fault::error_in_200:
      return "fails inside a 200";
    case Fault::partial_batch:
      return "leaves entries undone";
    case Fault::short_page:
      return "returns a short page";
    case Fault::cut_body:
      return "ends before its last byte";
    case Fault::conflict:
      return "conflicts with another write";
    case Fault::old_read:
      return "returns an earlier state";
    case Fault::duplicate:
      return "delivers a message twice";
    case Fault::reorder:
      return "does not keep the order";
    case Fault::slow:
      return "is slow";
    case Fault::stalled_body:
      return "stalls in its body";
    case Fault::not_ready:
      break;
  }
  return "answers before it has finished";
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
  hosts_.emplace(call.http.headers.get("Host"));
  latest_request_ = number;
  if (record_ != nullptr) record_->unanswered_since_ns.reset();
  if (record_ != nullptr && !draws_of_refused_.empty()) {
    const auto refused = draws_of_refused_.extract(hash_of_request(call));
    if (refused) record_->draws.at(refused.mapped()).was_sent_again = true;
  }
  if (context_.report.failed()) return;
  compare_clock(client);
  for (Struck& struck : last_struck_) {
    if (struck.client == call.client && struck.next.size() < kNextRequestsShown) {
      struck.next[number] = label;
    }
  }
}

void RequestLog::compare_clock(sim::Machine& client) {
  if (!client.clock().is_wall_read()) return;
  const std::int64_t lead = client.clock().wall_ms() - machine_.clock().wall_ms();
  std::int64_t& largest = clock_leads_ms_[client.name()];
  if (std::abs(lead) > std::abs(largest)) largest = lead;
}

void RequestLog::on_draw(const aws_faults::Opportunity& opportunity, RequestRecord::Draw draw) {
  if (record_ == nullptr) return;
  std::string label = opportunity.call.label();
  draw.label = hash64(label);
  std::erase_if(label, [](unsigned char each) { return std::isxdigit(each) != 0; });
  draw.shape = hash64(label);
  if (draw.value != 0) open_.at(opportunity.request).draw = record_->draws.size();
  record_->draws.push_back(std::move(draw));
}

void RequestLog::on_fault(std::uint64_t number, const aws_faults::Call& call,
                          aws_faults::Fault fault, const std::string& what) {
  const std::string name = reported_name(fault);
  const std::string text = on_one_line(call.label() + ": " + what);
  record_fault(context_.world,
               {.name = name, .request = on_one_line(call.label()), .remark = on_one_line(what)});
  if (on_fault_) on_fault_();
  context_.world.ledger().injected("aws");
  context_.world.ledger().effective("aws");
  ++context_.report.evidence().faults[name];
  count(call, fmt::format(" met {}", aws_faults::name_of(fault)));
  open_.at(number).fault = fault;
  if (record_ != nullptr) record_slowness(call, open_.at(number));
  if (context_.report.failed()) return;
  ++faults_;
  const std::string kind = call.operation + " " + name;
  std::erase_if(last_struck_, [&](const Struck& each) { return each.kind == kind; });
  last_struck_.push_back(
      {number, kind, call.client,
       fmt::format("at {}, {} sent {}", say_rounded(context_.world.now()), call.client, text)});
  if (fault == aws_faults::Fault::refused)
    last_struck_.back().refused_request = hash_of_request(call);
  if (last_struck_.size() > kRequestsExplained) last_struck_.pop_front();
}

void RequestLog::record_slowness(const aws_faults::Call& call, const Open& open) {
  using enum aws_faults::Fault;
  if (open.fault == refused) draws_of_refused_[hash_of_request(call)] = open.draw;
  if (open.fault == slow || open.fault == stalled_body || open.fault == unconfirmed) {
    record_->unanswered_since_ns = context_.world.now().ns;
  }
}

void RequestLog::on_reply(std::uint64_t number, const aws_faults::Call& call,
                          const api::HttpResponse* reply) {
  const auto found = open_.extract(number);
  CHECK(!found.empty());
  const Open open = found.mapped();
  const std::string fault = open.fault ? " (" + reported_name(*open.fault) + ")" : "";
  if (open.fault && record_ != nullptr) {
    record_->draws.at(open.draw).effect =
        on_one_line(call.operation) + " " + effect_of(*open.fault, reply);
    // Without a reply, either the connection was reset at once, or the client has waited in vain.
    const bool is_answered = reply != nullptr
                                 ? open.fault != aws_faults::Fault::stalled_body
                                 : record_->unanswered_since_ns == context_.world.now().ns;
    if (is_answered && number == latest_request_) record_->unanswered_since_ns.reset();
  }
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
    if (struck.refused_request != 0 && !struck.is_made_up_for && outcome == Outcome::ok) {
      struck.is_made_up_for = struck.refused_request == hash_of_request(call);
    }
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
        fmt::format(", which was at {}, with status {}", say_rounded(context_.world.now()), status);
  }
  context_.world.trace().remark(
      fmt::format("aws: the late {} is carried out now: {}", on_one_line(call.label()), status));
}

// A refusal that a retry has made up for has only cost time. But a shrunk run needs all its faults.
std::vector<std::string> RequestLog::last_faults() const {
  const bool lists_all = context_.choices.fixed_count() > 0;
  std::vector<std::string> lines;
  for (const Struck& struck : last_struck_) {
    if (struck.is_made_up_for && !lists_all) continue;
    std::string next;
    for (const auto& [number, label] : struck.next) next += (next.empty() ? "" : ", then ") + label;
    lines.push_back(fmt::format("AWS: {}. {}", struck.text,
                                next.empty() ? "It sent nothing after that" : "Next: " + next));
  }
  if (const std::uint64_t rest = faults_ - lines.size(); rest > 0) {
    lines.push_back(fmt::format("AWS: {} not listed; `shrink` finds the cause",
                                rest == 1 ? "1 fault is" : fmt::format("{} faults are", rest)));
  }
  return lines;
}

void RequestLog::explain_failure() {
  std::vector<std::string> lines = last_faults();
  for (const auto& machine : context_.world.machines()) compare_clock(*machine);
  for (const auto& [machine, lead] : clock_leads_ms_) {
    if (std::abs(lead) < kLeastClockErrorMs) continue;
    lines.push_back(fmt::format("AWS: the clock of {} was {} ms {} that of AWS", machine,
                                std::abs(lead), lead < 0 ? "behind" : "ahead of"));
  }
  if (record_ != nullptr) record_->suspects = std::exchange(lines, {});
  if (!further_regions_.empty()) {
    lines.push_back(fmt::format(
        "AWS: each region has its own tables, queues and topics, and requests also went to {}",
        on_one_line(fmt::format("{}", fmt::join(further_regions_, ", ")))));
  }
  if (!unsupported_.empty()) {
    lines.push_back(fmt::format("AWS: the simulation does not support {}, which may be the cause",
                                fmt::join(unsupported_, ", ")));
  }
  for (const std::string& line : lines)
    context_.report.add_to_failure(RequestRecord::kLineStart + line);
}

}  // namespace keelson::scenarios
