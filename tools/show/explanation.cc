// Tested by tests/tools/show/explanation_test.cc.
#include "tools/show/explanation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/check.h"
#include "scenarios/base/printed_text.h"

namespace keelson::show {

namespace {

// Orders the effects of one fault by their bearing on the failure, and folds them without losing
// any.

struct Effect {
  std::string machine;
  std::string words;
  std::string path = {};  // Set if the words tell the fate of this file.

  // Returns "n1: /data/log lost writes".
  std::string text() const { return machine + ": " + (path.empty() ? words : path + " " + words); }
};

constexpr std::size_t kEffectsUnfolded = 8;

// "log" is not named by "catalog" or "log2".
bool names_whole(std::string_view text, std::string_view name) {
  const auto goes_on = [&](std::size_t at) {
    return at < text.size() && (std::isalnum(text[at] & 0xff) != 0 || text[at] == '_');
  };
  for (std::size_t at = text.find(name); !name.empty() && at != std::string_view::npos;
       at = text.find(name, at + 1)) {
    if (!goes_on(at + name.size()) && (at == 0 || !goes_on(at - 1))) return true;
  }
  return false;
}

enum class Bearing : std::uint8_t { path_is_named, file_is_named, unknown };

Bearing bearing_of(const Effect& effect, std::string_view failure) {
  if (names_whole(failure, effect.path)) return Bearing::path_is_named;
  const bool is_named = names_whole(failure, effect.path.substr(effect.path.rfind('/') + 1));
  return is_named ? Bearing::file_is_named : Bearing::unknown;
}

std::vector<Effect> counted_effects(const std::vector<Effect>& effects) {
  std::map<std::string, std::size_t> counts;
  std::vector<Effect> kept;
  for (const Effect& each : effects) {
    if (++counts[each.text()] == 1) kept.push_back(each);
  }
  for (Effect& each : kept) {
    if (const std::size_t count = counts[each.text()]; count > 1)
      each.words += fmt::format(" ({} times)", count);
  }
  return kept;
}

// Effects whose file `failure` names come first, by its path and then by its last part. Equal ones
// are counted. In a long list, the other files that met the same fate share an entry.
std::vector<Effect> rank_effects(const std::vector<Effect>& effects, std::string_view failure) {
  std::vector<Effect> all = counted_effects(effects);
  std::ranges::stable_sort(all, {}, [&](const Effect& each) { return bearing_of(each, failure); });
  if (all.size() <= kEffectsUnfolded) return all;
  std::vector<Effect> folded;
  // By machine and fate: the entry that has the first such file.
  std::map<std::pair<std::string, std::string>, std::size_t> shared;
  for (const Effect& each : all) {
    if (!each.path.empty() && bearing_of(each, failure) == Bearing::unknown) {
      const auto [first, is_new] = shared.try_emplace({each.machine, each.words}, folded.size());
      if (!is_new) {
        std::string& words = folded[first->second].words;
        words += (words == each.words ? "; likewise " : ", ") + each.path;
        continue;
      }
    }
    folded.push_back(each);
  }
  return folded;
}

constexpr std::size_t kProgramsShown = 6;
constexpr std::size_t kLinksNamed = 6;

class Explainer {
 public:
  explicit Explainer(const Timeline& timeline) : timeline_(timeline) {}

  std::vector<ExplainedFault> explain() {
    for (const Event& event : timeline_.events) take(event);
    for (std::size_t i = 0; i < faults_.size(); ++i) {
      add_links(faults_[i]);
      const std::string failure = timeline_.violation ? timeline_.violation->message : "";
      for (const Effect& effect : rank_effects(effects_[i], failure)) {
        faults_[i].effects.push_back(effect.text());
        if (!effect.path.empty()) faults_[i].effects_on_files.push_back(effect.text());
      }
      // The search for output reads all events, and only these faults show it.
      if (i + kFaultsExplained >= faults_.size()) add_output(i);
    }
    return std::move(faults_);
  }

 private:
  const std::string& text(std::uint32_t number) const { return timeline_.texts.all()[number]; }
  const std::string& name(std::uint32_t machine) const { return timeline_.machines[machine].name; }

  void take(const Event& event) {
    if (event.kind == EventKind::note) {
      if (event.fault) {
        const Fault& fault = timeline_.faults[*event.fault];
        faults_.push_back({event.at, event.at, fault.title, {}, {}, fault.machines, fault.length});
        events_of_faults_.push_back(&event);
        is_healed_ = false;
      }
      if (event.heals) is_healed_ = true;
      return;
    }
    if (faults_.empty() || !is_effect(event)) return;
    // After the storm, clients are restarted. Only the return of a struck machine counts.
    const bool is_back = event.kind == EventKind::start && down_.erase(event.machine) > 0;
    if (is_healed_ && !is_back) return;
    if (event.kind == EventKind::end) down_.insert(event.machine);
    ExplainedFault& fault = cause_of(event);
    fault.until = event.at;
    std::vector<Effect>& effects = effects_[&fault - faults_.data()];
    if (!event.power_loss) return effects.push_back({name(event.machine), text(event.text)});
    const sim::PowerLossEvent& loss = timeline_.power_losses[*event.power_loss];
    effects.push_back({name(event.machine), loss.summary});
    for (const auto& [path, fate] : loss.files) {
      effects.push_back({name(event.machine), fate, scenarios::printable_text(path)});
    }
  }

  bool is_effect(const Event& event) const {
    switch (event.kind) {
      case EventKind::start:
      case EventKind::end:
        return timeline_.machines[event.machine].is_node;
      case EventKind::clock:
      case EventKind::connection_broken:
      case EventKind::disk_fault:
      case EventKind::failed_sync:
        return true;
      default:
        return false;
    }
  }

  // The latest fault that names the event's machine, unless a fault of the same moment explains it.
  ExplainedFault& cause_of(const Event& event) {
    CHECK(!faults_.empty());
    for (std::size_t i = faults_.size(); i-- > 0;) {
      const Fault& fault = timeline_.faults[*events_of_faults_[i]->fault];
      const bool is_struck =
          fault.strikes_all || std::ranges::count(fault.machines, event.machine) > 0;
      if (is_struck || faults_[i].at == event.at) return faults_[i];
    }
    return faults_.back();
  }

  void add_links(ExplainedFault& fault) const {
    std::vector<LinkTrouble> cut;
    std::vector<std::string> held;
    for (const LinkTrouble& link : timeline_.links) {
      if (link.begin != fault.at || link.clogged_by != 0) continue;
      const std::int64_t end = link.end == kNever ? timeline_.end : link.end;
      fault.until = std::max(fault.until, end);
      cut.push_back(link);
      const auto waited = std::ranges::count_if(timeline_.messages, [&](const Message& message) {
        return message.from == link.from && message.to == link.to && message.sent >= link.begin &&
               message.sent < end;
      });
      if (waited == 0) continue;
      held.push_back(fmt::format("{}: holds back {} message{}", names_of_links(timeline_, {link}),
                                 waited, waited == 1 ? "" : "s"));
    }
    if (cut.empty()) return;
    held.insert(held.begin(), "cuts " + names_of_links(timeline_, cut));
    fault.effects.insert(fault.effects.begin(), held.begin(), held.end());
  }

  void add_output(std::size_t position) {
    ExplainedFault& fault = faults_[position];
    // Programs take no virtual time, so only the order of events tells before from after.
    const Event* const struck = events_of_faults_[position];
    const Event* const next =
        position + 1 < faults_.size() ? events_of_faults_[position + 1] : nullptr;
    struct Around {
      const Event* before = nullptr;
      const Event* after = nullptr;
    };
    // Sorted so that the programs of the struck machines come first.
    std::map<std::pair<bool, std::string>, Around> programs;
    for (const Event& event : timeline_.events) {
      if (&event == next) break;
      if (event.kind != EventKind::output) continue;
      if (text(event.text).find_first_not_of(" \t\r") == std::string::npos) continue;
      const bool is_spared = std::ranges::count(fault.machines, event.machine) == 0;
      Around& around = programs[{is_spared, program_name(timeline_, event)}];
      (&event < struck ? around.before : around.after) = &event;
    }
    std::size_t shown = 0;
    for (const auto& [whose, around] : programs) {
      if (++shown > kProgramsShown) break;
      for (const Event* const event : {around.before, around.after}) {
        if (event == nullptr) continue;
        fault.output.push_back(fmt::format("{} printed last {}: {}", whose.second,
                                           event == around.before ? "before" : "after",
                                           text(event->text)));
      }
    }
  }

  const Timeline& timeline_;
  std::vector<ExplainedFault> faults_;
  std::vector<const Event*> events_of_faults_;
  std::map<std::size_t, std::vector<Effect>> effects_;  // By the position of the fault.
  std::set<std::uint32_t> down_;
  bool is_healed_ = false;
};

std::string heading_of_faults(const std::vector<ExplainedFault>& faults) {
  if (faults.size() == 1) return "1 fault";
  if (faults.size() <= kFaultsExplained) return fmt::format("{} faults", faults.size());
  return fmt::format("the last {} of {} faults (`shrink` keeps only those that a failure needs)",
                     kFaultsExplained, faults.size());
}

}  // namespace

std::vector<ExplainedFault> explain_faults(const Timeline& timeline) {
  return Explainer(timeline).explain();
}

std::string names_of_links(const Timeline& timeline, const std::vector<LinkTrouble>& links) {
  if (links.size() > kLinksNamed) return fmt::format("{} links", links.size());
  std::vector<std::string> names;
  for (const LinkTrouble& link : links) {
    names.push_back(timeline.machines[link.from].name + " > " + timeline.machines[link.to].name);
  }
  return fmt::format("{}", fmt::join(names, ", "));
}

std::string to_text(const std::vector<ExplainedFault>& faults) {
  if (faults.empty()) return "";
  std::string text = fmt::format("  {}:\n", heading_of_faults(faults));
  for (std::size_t i = faults.size() - std::min(faults.size(), kFaultsExplained); i < faults.size();
       ++i) {
    text += fmt::format("  {} {}\n", time_stamp(faults[i].at), faults[i].what);
    for (const auto* const lines : {&faults[i].effects, &faults[i].output}) {
      for (const std::string& line : *lines) text += fmt::format("      {}\n", line);
    }
  }
  return text;
}

}  // namespace keelson::show
