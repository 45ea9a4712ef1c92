// Tested by tests/scenarios/programs/test_aimed_resets.py.
#include "scenarios/programs/run/deployment/storm/aimed_resets.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <cctype>
#include <string>
#include <string_view>
#include <utility>

#include "scenarios/base/contradiction.h"
#include "scenarios/base/faults/fault_event.h"
#include "sim/network/wire.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

// Names a request by its first bytes, for the fault `aimed_reset`.

// A request that is encrypted, or in an unknown binary protocol, has this name.
constexpr const char* kUnnamedRequest = "a request";

// Returns an empty text if the mark is missing.
std::string_view after_mark(std::string_view text, char mark) {
  const std::size_t at = text.find(mark);
  return at == std::string_view::npos ? "" : text.substr(at + 1);
}

bool is_plain_text(std::string_view text) {
  return std::ranges::all_of(text, [](char each) {
    return (each >= ' ' && each <= '~') || each == '\t' || each == '\r' || each == '\n';
  });
}

// Returns the first word in capitals.
std::string verb_of_command(std::string_view command) {
  constexpr std::size_t kMaxLetters = 20;
  command.remove_prefix(std::min(command.find_first_not_of(" \t\r\n"), command.size()));
  std::string verb;
  for (const char each : command.substr(0, kMaxLetters)) {
    const auto letter = static_cast<unsigned char>(each);
    if (letter > 'z' || (std::isalpha(letter) == 0 && letter != '_')) break;
    verb += static_cast<char>(std::toupper(letter));
  }
  return verb.size() < 2 ? kUnnamedRequest : verb;
}

// Keeps the first three segments of the path. One with a digit is an id, and becomes '#'.
std::string route_of_target(std::string_view target) {
  constexpr std::size_t kMaxBytes = 60;
  target = target.substr(0, std::min(target.find_first_of(" ?\t\r"), kMaxBytes));
  std::string route;
  for (int count = 0; count < 3 && !target.empty(); ++count) {
    const std::string_view segment = target.substr(0, target.find('/', 1));
    const bool is_version = segment.size() == 3 && segment[1] == 'v';
    const bool has_digit = segment.find_first_of("0123456789") != std::string_view::npos;
    route += has_digit && !is_version ? "/#" : segment;
    target.remove_prefix(segment.size());
  }
  return route;
}

// Returns "COMMIT", "INCR" or "POST /orders/#". It knows HTTP/1, redis, PostgreSQL, MySQL and lines
// of text. The name has no argument, since that varies and may be a secret.
std::string name_of_request(std::string_view bytes) {
  if (bytes.size() > 5) {
    const std::string_view body = bytes.substr(5);
    // PostgreSQL has a type and a length. A statement to prepare follows its name.
    if (bytes[0] == 'Q' && bytes[1] == 0) return verb_of_command(body);
    if (bytes[0] == 'P' && bytes[1] == 0) return verb_of_command(after_mark(body, '\0'));
    // MySQL has a length, the packet's number and COM_QUERY, and may then count attributes.
    if (bytes[2] == 0 && bytes[3] == 0 && bytes[4] == 3) {
      return verb_of_command(body.substr(body.size() > 2 && body[0] == 0 ? 2 : 0));
    }
  }
  const std::string_view line = bytes.substr(0, bytes.find('\n'));
  if (!is_plain_text(line)) return kUnnamedRequest;
  if (line.starts_with('*')) return verb_of_command(after_mark(after_mark(bytes, '\n'), '\n'));
  if (!line.contains(" HTTP/1.")) return verb_of_command(line);
  return verb_of_command(line) + " " + route_of_target(after_mark(line, ' '));
}

// Returns how likely the first reply to such a request is to be lost, in a million. A short test
// may end at its first error, so the requests that change nothing must seldom take that turn.
std::int64_t rate_of_first_reply(std::string_view request) {
  constexpr std::string_view kDecisive[] = {"COMMIT", "END",  "EXEC",   "POST",  "PATCH", "INCR",
                                            "INCRBY", "DECR", "DECRBY", "RPUSH", "LPUSH"};
  constexpr std::string_view kRepeatable[] = {"GET",  "HEAD", "SELECT", "BEGIN",  "START",
                                              "SHOW", "PING", "HELLO",  "CLIENT", "INFO"};
  const std::string_view verb = request.substr(0, request.find(' '));
  if (std::ranges::count(kDecisive, verb) > 0) return 600'000;
  if (std::ranges::count(kRepeatable, verb) > 0) return 30'000;
  return request == kUnnamedRequest ? 100'000 : 250'000;
}

}  // namespace

AimedResets::AimedResets(Deployment& deployment, const scenarios::Nemesis& nemesis,
                         const Roles& roles, ScriptWriter& writer, bool is_occasional)
    : system_(deployment.system()),
      world_(deployment.context().world),
      nemesis_(nemesis),
      roles_(roles),
      writer_(writer),
      began_(world_.now()),
      is_on_(is_occasional || system_.has_fault(kAimedReset)) {
  if (is_on_) world_.network().set_tap(this);
}

AimedResets::~AimedResets() {
  if (is_on_) world_.network().set_tap(nullptr);
}

std::optional<AimedResets::Victim> AimedResets::last_strike_at(const std::string& client) const {
  const auto found = victims_.find(client);
  return found == victims_.end() ? std::nullopt : std::optional(found->second);
}

void AimedResets::on_write(const sim::Machine& from, const sim::Machine& to,
                           std::uint64_t connection, BytesView bytes) {
  const auto [entry, is_new] = dialogues_.try_emplace(connection);
  Dialogue& dialogue = entry->second;
  if (is_new) dialogue = dialogue_on(connection);
  if (dialogue.wire == nullptr) return;
  const bool is_reply = dialogue.wire->end(1).host->machine == &from;
  if (is_reply && victims_.contains(to.name())) victims_.at(to.name()).has_gone_on = true;
  const bool is_further_part = is_reply == dialogue.request.empty();
  if (is_further_part) return;
  if (!is_reply) dialogue.request = name_of_request(bytes);
  if (!nemesis_.is_over() && !nemesis_.is_held()) visit(dialogue, is_reply);
  if (is_reply) dialogue.request.clear();
}

AimedResets::Dialogue AimedResets::dialogue_on(std::uint64_t connection) const {
  for (sim::Wire* const wire : world_.network().wires_between_machines()) {
    if (wire->id() != connection) continue;
    const std::string& server = wire->end(1).host->name;
    if (system_.aws && server == kAwsMachine) break;  // It has faults of its own.
    std::optional<std::size_t> node = roles_.position_of(server);
    if (!node) node = roles_.position_of(wire->end(0).host->name);
    if (node) return {.wire = wire, .node = *node};
  }
  return {};
}

void AimedResets::visit(Dialogue& dialogue, bool is_reply) {
  const std::string place = fmt::format("{} {} {}", roles_.name(dialogue.node),
                                        is_reply ? "after" : "before", dialogue.request);
  Visits& visits = sites_[place];
  ++visits.count;
  if (system_.script.empty()) {
    sim::ChoiceStream& stream =
        world_.choices().stream(stream_name(sim::StreamKind::aimed_fault, place));
    stream.begin_item();
    if (stream.chance(rate_per_million(dialogue.request, is_reply, visits.count))) {
      strike(dialogue, is_reply, visits);
    }
  } else if (is_awaited(dialogue, is_reply)) {
    strike(dialogue, is_reply, visits);
  }
  visits.last_at = world_.now();
}

bool AimedResets::is_awaited(const Dialogue& dialogue, bool is_reply) {
  if (!awaited_ || awaited_->step->is_after != is_reply || !awaited_->fits(dialogue.node) ||
      fnmatch(awaited_->step->site.c_str(), dialogue.request.c_str(), FNM_CASEFOLD) != 0) {
    return false;
  }
  const AimedFaults::Awaited awaited = std::move(*awaited_);
  awaited_.reset();
  awaited.on_strike(dialogue.node);
  return true;
}

// The rate falls with each visit, so a retry gets through, and a busy site does not take all
// strikes. The least is not 0, so that a replay can strike at any visit.
std::uint32_t AimedResets::rate_per_million(const std::string& request, bool is_reply,
                                            std::int64_t visits) const {
  constexpr std::int64_t kMaxRate = 600'000;
  constexpr std::int64_t kSitesToHalfRate = 32;
  const Duration elapsed = world_.now() - began_;
  const bool is_overdue = losses_.empty() && elapsed > system_.storm / 2;
  if (is_overdue && system_.has_named_fault(kAimedReset)) return kMaxRate;
  std::int64_t rate = rate_of_first_reply(request) / (is_reply ? 1 : 6);
  rate = rate * (1 + elapsed / std::chrono::seconds(5)) / visits;
  rate /= 1 + std::ssize(sites_) / kSitesToHalfRate;
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(rate, 1, kMaxRate));
}

// The bytes have just been written. Both ends break before they can arrive.
void AimedResets::strike(Dialogue& dialogue, bool is_reply, const Visits& visits) {
  sim::Wire& wire = *std::exchange(dialogue.wire, nullptr);
  wire.out_of(0).break_soon(0);
  wire.out_of(0).break_soon(1);
  const std::string& client = wire.end(0).host->name;
  const std::string& server = wire.end(1).host->name;
  const std::string& request = dialogue.request;
  const std::string loss =
      is_reply ? fmt::format("{} got {} from {}, but its reply was lost", server, request, client)
               : fmt::format("{} from {} never reached {}", request, client, server);
  victims_[client] = {.reset_at = world_.now()};
  losses_.push_back(fmt::format("at {}, {}", scenarios::say_rounded(world_.now()), loss));
  world_.ledger().injected("net.aimed_reset");
  world_.ledger().effective("net.aimed_reset");
  const std::string& machine = roles_.name(dialogue.node);
  scenarios::record_fault(world_, {.name = kAimedReset,
                                   .machines = {machine},
                                   .site = (is_reply ? "after " : "before ") + request,
                                   .visit = static_cast<std::uint64_t>(visits.count),
                                   .remark = loss});
  writer_.add({.fault = kAimedReset, .machines = {machine}, .site = request, .is_after = is_reply},
              visits.last_at);
}

}  // namespace keelson::programs
