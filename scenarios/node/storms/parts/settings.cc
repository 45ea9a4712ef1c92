// The parts that change the settings and the constants of the nodes.
#include <fmt/format.h>

#include <map>
#include <utility>

#include "core/runtime/knob.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

// Each knob has a stream of its own, so a failure shrinks to the knobs that it needs.
class SmallKnobs : public Episode, private KnobSource {
 public:
  SmallKnobs(Storm&, StormDraft& draft) : draft_(draft) {}

 private:
  bool is_small(std::string_view knob) override {
    const sim::Machine* const machine = draft_.context.world.running();
    if (machine == nullptr) return false;
    const Start process = differ_ ? Start(machine->index(), machine->incarnation()) : Start();
    const auto [drawn, is_new] = drawn_[process].try_emplace(knob);
    if (!is_new) return drawn->second;
    drawn->second = draft_.stream(fmt::format("knob/{}", knob)).chance(per_million_);
    if (drawn->second) {
      draft_.context.world.trace().remark(fmt::format("the knob '{}' is small on {}", knob,
                                                      differ_ ? machine->name() : "all nodes"));
      draft_.context.report.reached("storm: a knob was small");
    }
    return drawn->second;
  }

  using Start = std::pair<std::uint32_t, std::uint64_t>;

  const StormDraft& draft_;
  const bool differ_ = draft_.has("changing_settings");
  const std::uint32_t per_million_ =
      pick<std::uint32_t>(draft_.stream("knob share"), {300'000, 800'000});
  std::map<Start, std::map<std::string_view, bool>> drawn_;
};

}  // namespace

void add_small_knobs(StormDraft& draft) {
  draft.add_episode<SmallKnobs>();
}

void add_changing_settings(StormDraft& draft) {
  draft.flags.emplace_back([&draft](NodeConfig& config) {
    sim::ChoiceStream& chance = draft.stream("settings/" + to_string(config.node_id));
    if (!chance.chance(600'000)) return;
    redraw_settings(chance, draft.options, config);
    draft.context.report.reached("storm: a node started with other settings");
  });
}

}  // namespace keelson::scenarios
