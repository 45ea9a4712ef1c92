// Breakpoints: the traps that the simulator has written into the code of one address space.
//
// A visit costs as much as a few system calls, so a hot loop must not stop in each round. A
// *rationed* breakpoint has credit for some visits, and then rests for ever more system calls. Each
// new thread brings more credit, since it often belongs to a new test. A .repro file counts the
// visits, so these rules are part of its meaning.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "sim/kernel/tracing/tracee.h"

namespace keelson::packaged {

class Breakpoints {
 public:
  // Several owners can share an address, and never notice each other.
  using Owner = int;

  // Gives the owner full credit there. Does nothing unless the memory has the byte `original`.
  void set(const Tracee& thread, std::uint64_t address, char original, Owner owner);
  // Does the same for many addresses, with one write. `code` has the original bytes from `begin`.
  // REQUIRES: that range is mapped, and has all the addresses.
  void set_all(const Tracee& thread, const std::vector<std::uint64_t>& addresses,
               std::uint64_t begin, BytesView code, Owner owner);
  void remove(const Tracee& thread, std::uint64_t address, Owner owner);
  // Takes one visit from the owner's credit.
  void ration(const Tracee& thread, std::uint64_t address, Owner owner);

  // A jump that counts visits inside the process (visit_counters.h).
  struct Detour {
    Bytes original;
    Bytes jump;
    std::uint64_t value_at = 0;
  };
  // The owner misses so many visits, and gets the next. Without a detour, each of them traps.
  // REQUIRES: the owner has a breakpoint there, and no other owner skips it.
  void skip(const Tracee& thread, std::uint64_t address, Owner owner, std::uint64_t visits,
            std::optional<Detour> detour);
  // Call it for each trap, before the owners hear of the visit.
  void count_visit(const Tracee& thread, std::uint64_t address);

  bool has_had(std::uint64_t address) const { return sites_.contains(address); }
  bool has_had(std::uint64_t address, Owner owner) const;
  // Returns the first owner after `last` that has credit there, or 0. Owners are positive.
  Owner next_owner(std::uint64_t address, Owner last) const;
  // Executes the instruction at which the thread stands, if a trap hides it or `always` is true.
  void step_over(Tracee& thread, bool always);

  void on_call(const Tracee& thread);
  void on_new_thread(const Tracee& thread);
  // The memory is no longer mapped.
  void forget(std::uint64_t begin, std::uint64_t end);

 private:
  struct Claim {
    int credit = 0;
    bool is_removed = false;
    int threads = 0;         // It has had the credit for so many of `new_threads_`.
    std::uint64_t rest = 0;  // Its last rest took this many calls.
  };
  struct Site {
    char original = 0;
    bool has_trap = false;
    std::map<Owner, Claim> claims = {};
    Owner skipper = 0;
    std::uint64_t visits_to_skip = 0;  // With a detour, the process has this number.
    std::optional<Detour> detour = {};
    bool has_jump = false;
  };
  using Key = std::pair<std::uint64_t, Owner>;

  // Returns null if the memory has been unmapped.
  Claim* find(Key key);
  void add_credit(const Tracee& thread, Key key, int visits);
  static void update_detour(const Tracee& thread, std::uint64_t address, Site& site,
                            bool needs_trap);
  void update_code(const Tracee& thread, std::uint64_t address);

  std::map<std::uint64_t, Site> sites_;
  std::multimap<std::uint64_t, Key> resting_;  // By the call that ends the rest.
  std::uint64_t calls_ = 0;
  int new_threads_ = 0;
};

}  // namespace keelson::packaged
