// Tested by tests/tools/test_power_losses.py.
#include "scenarios/programs/command/power_loss.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/runtime/scheduler.h"
#include "scenarios/base/faults/fault_event.h"
#include "sim/kernel/inspection.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

using scenarios::ChanceKind;
using scenarios::Decision;

// In a blind run, a high rate suits a command with a few calls, and a low one a long command.
constexpr std::uint32_t kFirstVisitPerMillion[] = {80'000, 250'000, 20'000, 4'000};
// The rate at each site is halved when the command has shown this many.
constexpr std::size_t kSitesPerHalving = 8;
// Further lines without a call between them are no points.
constexpr std::uint32_t kLinesAfterCall = 3;

// By then ext4 has committed its journal, but has not yet written the data back.
constexpr Duration kAfterCommit = std::chrono::seconds(6);
// The first finds what was written through memory.
constexpr std::pair<Duration, const char*> kIdlePoints[] = {
    {std::chrono::milliseconds(400), "while the command paused"},
    {kAfterCommit, "6 s after the last change of a file"}};
constexpr const char* kAfterExit = "6 s after the command had exited";

constexpr sim::LossShares kOutcomes[scenarios::kOutcomesOfPowerLoss] = {
    {.lose_all_per_million = 1'000'000},  // The names stay, without their data.
    {.lose_all_per_million = 1'000'000, .lose_entry_per_million = 1'000'000},
    {.lose_write_per_million = 400'000,
     .tear_write_per_million = 400'000,
     .lose_entry_per_million = 300'000},
    {}};

// Turns "fsync /srv/shop/data.log" into "fsync data.log". A .repro file has this name, and must
// work in a checkout at another path.
std::string without_folder(const std::string& site) {
  if (site.find_first_of("/\n") == std::string::npos) return site;
  const std::size_t path = site.find(' ') + 1;
  return site.substr(0, path) + plain_file_name(site.substr(path));
}

// A site masks the digits of a file's name, so that it stands for all files of a series.
std::string with_real_name(const packaged::FileCall& call) {
  const std::string& path = call.old_path.empty() ? call.path : call.old_path;
  std::string site = without_folder(call.site);
  if (path.empty() || !site.contains('#')) return site;
  return call.name + " " + plain_file_name(path);
}

std::string with_number(const std::string& place, std::uint32_t call) {
  return call == 1 ? place : fmt::format("{} (call {})", place, call);
}

}  // namespace

PowerLoss::PowerLoss(Deployment& deployment, sim::Machine& machine, scenarios::Chances& chances,
                     const std::string& folder, AddedSyncs syncs)
    : context_(deployment.context()),
      system_(deployment.system()),
      machine_(machine),
      chances_(chances),
      syncs_(std::move(syncs)),
      history_(machine.disk(), folder) {
  sim::ChoiceStream& plan = context_.choices.stream(stream_name(sim::StreamKind::power_rate));
  // Every seed loses its power, but a shrunk run need not. Stored runs have choices up to 15.
  is_planned_ = plan.rarely(1'000'000, 16) != 0;
  first_visit_per_million_ = sim::pick(plan, kFirstVisitPerMillion);
  context_.report.evidence().faults.emplace("crash", 0);
}

void PowerLoss::on_file_call(const packaged::FileCall& call, bool is_after,
                             const CommandProcesses::Known& process) {
  using Effect = packaged::FileCall::Effect;
  if (is_after && is_planned_) history_.after(call, process.name);
  const bool is_cache = process.is_tool || call.path.contains("/__pycache__");
  // Before a call, the disk is as it was after the last one, unless it was written through memory.
  const bool is_point = is_after ? call.effect != Effect::other : call.name == "msync";
  const std::string when = is_after ? "after " : "before ";
  const std::string place = when + without_folder(call.site);
  const bool had_power = moment_.empty();
  if (is_point && had_power) {
    has_changed_files_ = true;
    lines_since_call_ = 0;
    has_only_changed_caches_ &= is_cache;
    last_call_at_ = context_.world.now();
    idle_points_ = 0;
    const std::string series = when + call.name + (is_cache ? " of a tool" : "");
    visit(place, chances_.meet({ChanceKind::power_loss, series, place, is_cache}));
  } else {
    const bool is_blind = chances_.is_blind(ChanceKind::power_loss);
    visit(place, {is_blind ? Decision::Verb::draw_blindly : Decision::Verb::spare});
  }
  if (is_planned_ && had_power) {
    const std::string named = when + with_real_name(call);
    const std::uint32_t number = ++calls_by_file_[named];
    if (!moment_.empty()) moment_ = with_number(named, number);
  }
  if (!moment_.empty()) {
    machine_.scheduler().sleep_for(std::chrono::microseconds(1));  // The power fails meanwhile.
  } else if (is_after) {
    add_syncs(call);
  }
}

void PowerLoss::on_printed_lines() {
  constexpr const char* kPlace = "after a line of output";
  if (!has_changed_files_ || !moment_.empty() || ++lines_since_call_ > kLinesAfterCall) return;
  visit(kPlace, chances_.meet({ChanceKind::power_loss, kPlace}));
}

void PowerLoss::on_time_passing() {
  if (!has_changed_files_ || !moment_.empty() || idle_points_ == std::size(kIdlePoints)) return;
  const auto& [idle, place] = kIdlePoints[idle_points_];
  if (context_.world.now() - last_call_at_ < idle) return;
  ++idle_points_;
  visit(place, chances_.meet({ChanceKind::power_loss, place, {}, has_only_changed_caches_}));
}

void PowerLoss::on_exit() {
  if (!moment_.empty()) return;
  // The exit itself comes last in the list of chances, where it gets more seeds.
  if (has_changed_files_) {
    const Decision later =
        chances_.meet({ChanceKind::power_loss, kAfterExit, {}, has_only_changed_caches_});
    sim::ChoiceStream& stream =
        context_.choices.stream(stream_name(sim::StreamKind::power_loss, kAfterExit));
    if (is_planned_ && stream.chance(later.rate(300'000))) postponed_ = later;
  }
  const Decision decision = chances_.meet({ChanceKind::power_loss, "exit"});
  if (is_planned_ && !postponed_) strike("when the command had exited", decision);
}

bool PowerLoss::strike_if_postponed() {
  if (!postponed_) return true;
  const Decision decision = *postponed_;
  if (!context_.run_for(kAfterCommit)) return false;
  if (moment_.empty()) strike(kAfterExit, decision);
  return context_.run_for(std::chrono::microseconds(1));
}

void PowerLoss::visit(const std::string& place, Decision decision) {
  if (!is_planned_ || !moment_.empty()) return;
  Visits& visits = sites_[place];
  if (visits.stream == nullptr)
    visits.stream = &context_.choices.stream(stream_name(sim::StreamKind::power_loss, place));
  ++visits.count;
  const std::size_t divisor = visits.count * (1 + sites_.size() / kSitesPerHalving);
  const auto if_blind = static_cast<std::uint32_t>(first_visit_per_million_ / divisor);
  if (!visits.stream->chance(decision.rate(if_blind))) return;
  strike(with_number(place, visits.count), decision);
}

void PowerLoss::strike(std::string moment, Decision decision) {
  moment_ = std::move(moment);
  sim::World& world = context_.world;
  scenarios::record_fault(world, {.name = "crash", .machines = {machine_.name()}, .site = moment_});
  ++context_.report.evidence().faults["crash"];
  if (system_.has_fault("bad_disk")) choose_outcome(decision);
  world.at(world.now(), [this] {
    history_.before_power_loss();
    machine_.crash();
    losses_ = history_.after_power_loss();
  });
}

// The choice 0 leaves the outcome to the storm's conditions.
void PowerLoss::choose_outcome(Decision decision) {
  const bool is_given = decision.verb == Decision::Verb::strike;
  std::vector<std::uint32_t> weights(1 + std::size(kOutcomes), is_given ? 0 : 1);
  weights[1 + decision.outcome] = 1;
  const std::uint64_t choice =
      context_.choices.stream(stream_name(sim::StreamKind::lost_data)).choose_weighted(weights);
  if (choice == 0) return;
  sim::DiskConditions conditions = machine_.disk().conditions();
  conditions.at_power_loss = kOutcomes[choice - 1];
  if (!system_.lose_names) conditions.at_power_loss.lose_entry_per_million = 0;
  machine_.disk().set_conditions(conditions);
}

void PowerLoss::add_syncs(const packaged::FileCall& call) {
  using Effect = packaged::FileCall::Effect;
  if (call.path.empty() || call.effect == Effect::other || call.effect == Effect::syncs) return;
  if (call.effect == Effect::writes || call.effect == Effect::truncates) {
    const bool is_meant = syncs_.only_file.empty() || syncs_.only_file == call.path;
    if (syncs_.of_files && is_meant) packaged::sync_path(machine_, call.path);
  } else if (syncs_.of_directories) {
    packaged::sync_path(machine_, call.path.substr(0, call.path.rfind('/') + 1));
  }
}

const sim::FileBytes* FileHistory::content_of(const std::string& path) const {
  return disk_.visible_file(path.substr(1));
}

std::string FileHistory::shown(const std::string& path) const {
  return path.starts_with(prefix_) ? path.substr(prefix_.size()) : path;
}

// The address only finds an entry. No result depends on its value.
FileHistory::Data& FileHistory::data_of(const std::string& path) {
  return data_[reinterpret_cast<std::uintptr_t>(content_of(path))];
}

void FileHistory::after(const packaged::FileCall& call, const std::string& program) {
  using Effect = packaged::FileCall::Effect;
  if (call.name == "sync" || call.name == "syncfs") {
    for (auto& [identity, data] : data_) data.is_synced = true;
  }
  if (call.path.empty() || call.effect == Effect::other) return;
  File& file = files_[call.path];
  if (call.effect == Effect::syncs) {
    data_of(call.path).is_synced = true;
    return;
  }
  const std::string caller = fmt::format("{}'s {}()", program, call.name);
  last_path_ = call.path;
  last_change_ = caller;
  if (call.effect == Effect::writes || call.effect == Effect::truncates) return after_write(call);
  if (call.old_path.empty()) {
    last_change_ += call.effect == Effect::creates ? " created it" : " removed it";
    data_of(call.path) = {};
    data_of(call.path).is_new = true;
  } else {
    last_change_ += " made it from " + shown(call.old_path);
  }
  file.named_by = last_change_;
  if (call.effect != Effect::renames || call.old_path == call.path) return;
  files_.erase(call.old_path);
  move_below(call.old_path, call.path, caller);
}

void FileHistory::after_write(const packaged::FileCall& call) {
  const bool truncates = call.effect == packaged::FileCall::Effect::truncates;
  last_change_ += truncates ? " truncated it" : " wrote it";
  const sim::FileBytes* const content = content_of(call.path);
  if (content == nullptr) return;  // The file has no name any more.
  Data& data = data_of(call.path);
  data.written_by = last_change_;
  data.written_as = call.path;
  data.is_synced = false;
  data.is_overwritten |= !data.is_new && !call.appends;
  data.is_emptied = truncates && content->size() == 0;
}

void FileHistory::move_below(const std::string& from, const std::string& to,
                             const std::string& caller) {
  const std::string start = from + "/";
  for (auto next = files_.lower_bound(start);
       next != files_.end() && next->first.starts_with(start);) {
    files_[to + next->first.substr(from.size())].named_by =
        fmt::format("{} made {} from {}", caller, shown(to), shown(from));
    next = files_.erase(next);
  }
}

void FileHistory::before_power_loss() {
  for (auto& [path, file] : files_) {
    const sim::FileBytes* const content = content_of(path);
    file.identity = content;
    if (content == nullptr) continue;
    file.content = *content;
    file.data = data_of(path);
  }
}

std::vector<FileLoss> FileHistory::after_power_loss() const {
  std::vector<FileLoss> losses;
  const auto add = [&](const std::string& path, const File& file, const std::string& what) {
    losses.push_back(
        {shown(path), file.data.written_as, shown(path) + " " + what, file.data.is_overwritten});
  };
  for (const auto& [path, file] : files_) {
    if (const std::string loss = describe_loss(path, file); !loss.empty()) add(path, file, loss);
  }
  std::stable_partition(losses.begin(), losses.end(),
                        [](const FileLoss& each) { return each.path[0] != '/'; });
  if (losses.empty() && !last_path_.empty()) {
    add(last_path_, files_.at(last_path_), "was changed last: " + last_change_ + ".");
  }
  return losses;
}

std::string FileHistory::describe_loss(const std::string& path, const File& file) const {
  const sim::FileBytes* const now = content_of(path);
  const bool has_both = now != nullptr && file.content;
  const Data& data = file.data;
  if (has_both && data.is_emptied && now->size() == 0) {
    return fmt::format("is empty: {}, and the power failed before any write.", data.written_by);
  }
  if (has_both ? *now == *file.content : now == nullptr && !file.content) return "";
  const std::string by_name =
      file.named_by.empty()
          ? "."
          : fmt::format(": {}, and no sync of its directory followed.", file.named_by);
  if (!has_both) return (now == nullptr ? "is gone" : "is back") + by_name;
  if (now != file.identity) return "is an older file of that name again" + by_name;
  const std::string what =
      now->size() == file.content->size()
          ? "lost writes"
          : fmt::format("has {} bytes instead of {}", now->size(), file.content->size());
  if (data.is_synced)
    return what + ": it was written while it was mapped or had no name, and no sync followed.";
  return fmt::format("{}: {}{}, and no fsync() followed.", what, data.written_by,
                     data.written_as == path ? "" : " as " + shown(data.written_as));
}

}  // namespace keelson::programs
