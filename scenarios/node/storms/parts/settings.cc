// The parts that change the settings and the constants of the nodes.
#include "scenarios/node/cluster/drawn_knobs.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

class SmallKnobs : public Episode {
 public:
  SmallKnobs(Storm&, StormDraft& draft) : knobs_(draft.context, draft.has("changing_settings")) {}

 private:
  DrawnKnobs knobs_;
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
