#include "scenarios/node/storms/parts/draft.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "scenarios/base/controls.h"
#include "scenarios/base/faults/fault_table.h"
#include "scenarios/base/test_events.h"
#include "scenarios/node/storms/built_in_script.h"
#include "scenarios/node/storms/parts/rules_of_0_10.h"
#include "sim/stream_table.h"

namespace keelson::scenarios {

namespace {

void count_parts(const std::vector<const StormPart*>& parts, Report& report) {
  // A report keeps only a view of a count's name.
  static const auto counts = [] {
    std::map<std::string_view, std::string> all;
    for (const StormPart& part : storm_parts()) all[part.name] = concat({kCountOfPart, part.name});
    return all;
  }();
  for (const StormPart* const part : parts) report.count(counts.at(part->name));
}

PartsEvent list_of(const std::vector<const StormPart*>& parts) {
  std::vector<std::string_view> names(parts.size());
  std::ranges::transform(parts, names.begin(), &StormPart::name);
  return {fmt::to_string(fmt::join(names, ", "))};
}

class ScriptEpisode : public DrawnEpisode {
 public:
  ScriptEpisode(StormDraft& draft, const std::string& name, Turn turn,
                void (*script)(BuiltInScript&))
      : DrawnEpisode(draft, name), turn_(turn), script_(script) {}

  Turn turn() const override { return turn_; }
  void play() override { script_(*this); }

 private:
  const Turn turn_;
  void (*const script_)(BuiltInScript&);
};

template <typename... Arguments>
void append_call(std::function<void(Arguments...)>& calls, std::function<void(Arguments...)> next) {
  calls = [earlier = std::move(calls), next = std::move(next)](Arguments... arguments) {
    if (earlier) earlier(arguments...);
    next(arguments...);
  };
}

}  // namespace

StormDraft::StormDraft(RunContext& its_context, StormOptions base, const PartWishes& wishes)
    : context(its_context),
      has_rules_of_0_10(
          given_choice(context.choices, stream_name(sim::StreamKind::rules_of_0_10), 2) != 0 ||
          wishes.has_rules_of_0_10),
      options(std::move(base)) {
  PartWishes of_release = wishes;
  of_release.has_rules_of_0_10 = has_rules_of_0_10;
  auto selected = select_parts(context.choices, of_release);
  if (!selected) misuse(selected.error().message);
  parts = *std::move(selected);
  for (const StormPart* const part : parts) {
    if (part->add != nullptr) part->add(*this);
    if (has_rules_of_0_10 && rules_of_0_10::needs_fault_budget(part->name)) spare_durable_data();
  }
  // Random faults and shapes must keep the guarantees, too.
  if (needs(kFaultBudget)) spare_durable_data();
  if (options.shards) std::ranges::copy(shard_keys, std::back_inserter(options.shards->keys));
}

Storm& StormDraft::storm() {
  if (made_storm) return *made_storm;
  made_storm = std::make_unique<Storm>(context, options);
  Storm& storm = *made_storm;
  // Workloads assume three nodes, and presets that leave the shape to Storm have those.
  if (options.spread != StormOptions::Spread::drawn) access.nodes = storm.cluster().size();
  storm.cluster().set_client_access(access);
  storm.cluster().set_flags([this](NodeConfig& config) {
    for (const auto& change : flags) change(config);
  });
  for (const auto& add : additions) add(storm);
  count_parts(parts, context.report);
  // A crash has no message to add the list to.
  if (access.nodes) context.world.trace().note(0, list_of(parts));
  return storm;
}

void StormDraft::run(const std::function<void(BuiltInScript&)>& script) {
  if (script) {
    BuiltInScript verbs(*this, "script", /*runs_storm=*/true);
    run_script([&] {
      script(verbs);
      verbs.finish();
    });
  } else {
    storm().run();
  }
  stop_machines(context.world);
  if (made_storm) made_storm->explain_lack_of_progress();
  if (!parts.empty()) context.report.add_to_failure(" (" + sentence_of(list_of(parts)) + ")");
}

bool StormDraft::has(std::string_view part) const {
  CHECK(std::ranges::count(storm_parts(), part, &StormPart::name) == 1);
  return std::ranges::count(parts, part, &StormPart::name) > 0;
}

bool StormDraft::needs(Guarantee guarantee) const {
  return std::ranges::any_of(parts, [=](const StormPart* part) { return part->needs & guarantee; });
}

sim::ChoiceStream& StormDraft::stream(std::string_view name) const {
  return context.choices.stream(fmt::format("storm/{}", name));
}

void StormDraft::configure(std::function<void(NodeConfig&)> change) {
  append_call(options.adjust, std::move(change));
}

void StormDraft::follow_logs(std::function<void(GroupId, const raft::Entry&)> on_applied) {
  append_call(options.on_applied, std::move(on_applied));
}

void StormDraft::add_script(const std::string& name, Episode::Turn turn,
                            void (*script)(BuiltInScript&)) {
  additions.emplace_back([=, this](Storm& made) {
    made.add(std::make_unique<ScriptEpisode>(*this, name, turn, script));
  });
}

void StormDraft::add_workload(WorkloadDemands demands,
                              std::function<std::unique_ptr<Workload>(Storm&)> make) {
  additions.emplace_back([demands = std::move(demands), make = std::move(make)](Storm& storm) {
    storm.add(make(storm), demands);
  });
}

void StormDraft::spare_durable_data() {
  scenarios::spare_durable_data(options.profile);
}

void spare_durable_data(FaultProfile& profile) {
  for (std::size_t number = 0; number < kFaultKinds; ++number) {
    const auto kind = static_cast<FaultKind>(number);
    if (row_of(kind).has(FaultRow::damages)) profile.set(kind, 0);
  }
}

StormOptions small_storm() {
  return {.nodes = 3,
          .safety_span = std::chrono::milliseconds(2500),
          .profile = whole_fault_model(),
          .probe_interval = std::chrono::milliseconds(400),
          .s3_interval = std::chrono::milliseconds(150),
          .spread = StormOptions::Spread::none,
          .has_old_nodes = false};
}

}  // namespace keelson::scenarios
