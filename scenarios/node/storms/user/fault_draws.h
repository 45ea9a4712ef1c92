// FaultDraws: decides which fault strikes a call of one client or service. A seed draws it, a line
// of a script names it, or a search of all placements has fixed it.
//
// Each moment that could get a fault is a site with draws of its own. So the shrinker can move a
// fault back to its call, and that search can list all sites of a run.
#pragma once

#include <array>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/node/storms/user/client_ground.h"

namespace keelson::scenarios {

struct PlacedFault {
  CallFault kind;
  Duration length = {};
  Waking waking = Waking::never;
  bool puts_off_operations = false;
  Duration clock_offset = {};
  std::function<void()> on_strike = {};
};

// A line of a script names this fault for a later call.
struct CallAim {
  PlacedFault fault;
  std::string operation = {};  // It is in lower case. An empty one means any call.
  std::uint64_t nth = 1;
};

// A script knows a service's answers by the name of this operation.
inline constexpr const char* kAnswerOperation = "answer";

class FaultDraws {
 public:
  struct Call {
    const std::string& operation;
    const std::string& text;
    bool is_read = false;
    Duration patience = {};
    std::optional<Duration> lease = {};  // It seems to take a lease of this length.
  };
  struct Drawn {
    std::optional<PlacedFault> fault = {};
    std::vector<std::size_t> sites = {};  // They are positions in ClientGround::sites.
    std::string name = {};                // A script calls the call this: "put_object #2".
  };
  struct LongPause {
    Duration head_start;  // The operations that were put off go on this long before it ends.
    Duration still;
    Duration timeout;  // It just outlasts such a timeout of the application.
    Waking waking;
  };

  // The references outlive this object.
  FaultDraws(ClientGround& ground, sim::Machine& machine, const std::vector<CallFault>& faults)
      : ground_(ground), machine_(machine), faults_(faults) {}

  bool may_strike() const;
  // The next draws belong to the operation of this time, so they stay with it when shrinking
  // removes others.
  void begin_operation(Duration at);
  void add_aim(CallAim aim) { aims_.push_back(std::move(aim)); }

  // Returns the name that for_call() will give to such a call.
  std::string name_of_next(const std::string& operation);
  Drawn for_call(const Call& call);
  Drawn for_answer(const std::string& request);
  // Returns the fault of a service at this moment, whatever it is doing.
  std::optional<FaultAction> for_timer();
  // The moment is `rarity` times less likely to get it than one before a write.
  std::optional<LongPause> long_pause(const std::string& when, const std::string& details,
                                      std::uint32_t rarity);
  // Returns a pause before this call, if the client seems to hold a lease.
  std::optional<LongPause> pause_in_lease(const Call& call);
  // Returns the length of the lease that a write with these arguments seems to take.
  static std::optional<Duration> lease_in(std::string_view arguments, std::int64_t wall_ms);
  // Returns a deviation of the clock, from -most to most.
  static std::int64_t deviation(sim::ChoiceStream& stream, std::int64_t most);

  // The call has ended with this exchange. Returns the position of the suspension that ends now.
  std::optional<std::size_t> after_call(const Call& call, Drawn& drawn, Outcome outcome,
                                        const std::string& exchange);

 private:
  struct Lease {
    Duration length = {};
    sim::TrueTime until = {};
    int writes = 0;  // The client has begun so many since.
  };

  LongPause draw_length(sim::ChoiceStream& stream, const std::array<Duration, 5>& timeouts) const;
  sim::ChoiceStream& add_site(const std::string& stream, const std::string& operation,
                              const std::string& details, std::vector<std::string> placements = {});
  std::string stream_of_operation(const char* suffix) const;
  Drawn count_and_aim(const std::string& operation);
  std::optional<PlacedFault> draw_at_random(const Call& call, const std::vector<CallFault>& faults,
                                            const char* suffix);
  std::optional<PlacedFault> draw_window(const Call& call);
  std::optional<PlacedFault> take_placed(const Call& call, const std::vector<CallFault>& faults);
  std::uint32_t rate_of_waking(Suspension& suspension, bool has_written, bool is_repeat) const;
  bool is_repeat(const std::string& exchange);
  void hide_if_repeat(bool is_repeat, const std::vector<std::size_t>& sites);

  ClientGround& ground_;
  sim::Machine& machine_;
  sim::World& world_ = machine_.world();
  const std::vector<CallFault>& faults_;
  Duration operation_at_{};
  std::list<CallAim> aims_;
  std::map<std::string, std::uint64_t> calls_;  // It counts them by operation.
  bool has_just_read_ = false;
  Lease lease_;

  // These exchanges have come since the change with this number.
  std::set<std::uint64_t> exchanges_;
  std::uint64_t change_ = 0;
  // It has the placements of the last call, by site, if that call was a repeat.
  std::map<std::size_t, std::vector<std::string>> hidden_;
};

}  // namespace keelson::scenarios
