// Faults that are aimed at a forwarded write. Either its answer is lost, or the write itself
// arrives late. The node then sends it again, after other clients have gone on writing.
#include <algorithm>

#include "core/kv/spread.h"
#include "core/kv/tokens.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

class LostAnswers {
 public:
  explicit LostAnswers(StormDraft& draft) : s_(draft, "lost answers") {}

  // It runs on a fiber of the node that is about to execute the batch.
  void before(const kv::Batch& batch) {
    if (!s_.storm().is_raging() || s_.now() < next_ || batch.mutations.empty()) return;
    const auto machines = s_.cluster().machines();
    const std::size_t node =
        std::ranges::find(machines, s_.world().running()) - machines.begin() + 1;
    if (node > machines.size() || s_.cluster().node(node) == nullptr) return;
    const kv::Coordinator& store = s_.cluster().node(node)->coordinator();
    const GroupId group = store.group_of(batch.mutations.front().key);
    const auto leader = store.client().leader_of(group);
    if (!leader || leader->value == node || leader->value > machines.size()) return;
    if (s_.choices().chance(500'000)) aim(node, leader->value, group);
  }

 private:
  void aim(std::size_t node, std::size_t leader, GroupId group) {
    // The node repeats the write only while its client still waits.
    const auto tenths = static_cast<int>(8 - s_.choices().choose(6));
    const Duration span = std::min<Duration>(s_.config().request_timeout, kLongest) * tenths / 10;
    const bool is_late = s_.choices().chance(200'000);
    next_ = s_.now() + span * 3 / 2;
    s_.reached("lost answers: a fault was aimed at a forwarded write");
    if (KnobSource::wants_small(kv::kTokensRemembered.name) &&
        s_.stream("storm/ring turns").chance(700'000))
      s_.after(span / 4, [=, this] { turn_ring(leader, group, span); });
    if (is_late) return s_.strike(FaultKind::hold_and_release, {node, leader}, 2 * span);
    s_.strike(FaultKind::cut_one_way, {leader, node}, span + std::chrono::milliseconds(1));
    // Otherwise the answer would arrive when the cut ends.
    s_.after(span, [this, node] { s_.strike(FaultKind::reset_connections, {node}, {}); });
  }

  // Few workloads write fast enough to make even a small ring forget the token in time.
  void turn_ring(std::size_t leader, GroupId group, Duration span) {
    constexpr int kNamesTried = 64;
    if (!s_.storm().is_raging()) return;
    s_.cluster().spawn_client(leader, [=](Env& env, Node& node) {
      const Deadline end = Deadline::in(env.clock, span);
      for (int number = 0; number < kNamesTried; ++number) {
        const std::string name = "unused-" + std::to_string(number);
        const kv::Mutation deletion{kv::spread(name) + name, std::nullopt};
        if (node.coordinator().group_of(deletion.key) != group) continue;
        for (std::uint64_t left = kv::kTokensRemembered(); left > 0; --left) {
          kv::Batch batch{.mutations = {deletion}};
          batch.token = kv::own_token(env.random.identifier());
          if (!node.coordinator().execute(std::move(batch), end)) break;
        }
        return;
      }
    });
  }

  static constexpr Duration kLongest = std::chrono::seconds(1);

  BuiltInScript s_;
  sim::TrueTime next_;
};

}  // namespace

void add_lost_answers(StormDraft& draft) {
  draft.configure([faults = std::make_shared<LostAnswers>(draft)](NodeConfig& config) {
    config.batch_hook = [faults, held = config.batch_hook](Scheduler& scheduler, kv::Batch batch,
                                                           const auto& execute) {
      return held(scheduler, std::move(batch), [&](kv::Batch released) {
        faults->before(released);
        return execute(std::move(released));
      });
    };
  });
}

}  // namespace keelson::scenarios
